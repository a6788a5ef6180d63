package image

import (
	"context"
	"io"
	"os"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// Target says what [Export] writes.
type Target struct {
	Format    string
	From, To  string         // the names of the snapshots; From is "" for a full export
	Check     *rbddiff.Check // the IDs of the snapshots, for a checked export; else nil
	BlockSize int32          // of the volume, for a checked export
}

// Export writes a snapshot, or its changes since an older snapshot. It counts the bytes of data.
func Export(ctx context.Context, s Snapshot, t Target, out io.Writer, copied *atomic.Uint64) error {
	if f, ok := out.(*os.File); ok && withHoles(f) == nil {
		out = wait.Writer(ctx, f)
	}
	if t.Format == FormatRaw {
		return copyParts(ctx, s, "", NewRawWriter(out, s.Size()), copied)
	}
	w, err := rbddiff.NewWriter(out, rbddiff.Header{From: t.From, To: t.To, Size: s.Size()})
	if err != nil {
		return err
	}
	if t.Check != nil {
		w.SetBlockSize(t.BlockSize)
		return copyParts(ctx, s, t.From, checkedWriter{w, *t.Check}, copied)
	}
	return copyParts(ctx, s, t.From, w, copied)
}

// checkedWriter writes a checked export.
type checkedWriter struct {
	*rbddiff.Writer
	ids rbddiff.Check
}

// End implements PartWriter.
func (w checkedWriter) End() error { return w.EndChecked(w.ids) }

// PartWriter takes the parts of a snapshot in ascending order.
type PartWriter interface {
	Data(off uint64, p []byte) error
	Zero(off, n uint64) error
	End() error
}

const (
	readStep = 1 << 20 // bytes that are read at a time
	readMany = 32      // reads under way
)

// reading is a part that is being read, or a hole.
type reading struct {
	off, n uint64
	data   []byte     // nil for a hole
	done   chan error // capacity 1
}

// copyParts reads the parts of a snapshot concurrently, and writes them in their order. It counts the bytes of data.
func copyParts(ctx context.Context, s Snapshot, older string, to PartWriter, copied *atomic.Uint64) error {
	g, ctx := errgroup.WithContext(ctx)
	queue := make(chan *reading, readMany)
	spare := make(chan []byte, readMany+2) // whole steps that were written: new memory costs more than reading into it
	g.Go(func() error {
		defer close(queue)
		return EachPart(ctx, s, older, func(off, n uint64, zero bool) error {
			for n > 0 {
				r := &reading{off: off, n: n, done: make(chan error, 1)}
				if zero {
					r.done <- nil
				} else {
					r.n = min(n, readStep-off%readStep)
					r.data = buffer(spare, r.n)
				}
				select {
				case queue <- r:
				case <-ctx.Done():
					return context.Cause(ctx)
				}
				if !zero {
					g.Go(func() error { r.done <- s.Read(ctx, r.data, r.off); return nil })
				}
				off, n = off+r.n, n-r.n
			}
			return nil
		})
	})
	g.Go(func() error {
		for r := range queue {
			if err := r.write(to, copied); err != nil {
				return err
			}
			if len(r.data) == readStep {
				spare <- r.data
			}
		}
		return nil
	})
	if err := g.Wait(); err != nil {
		return err
	}
	return to.End()
}

// buffer returns n bytes with any contents.
func buffer(spare <-chan []byte, n uint64) []byte {
	if n == readStep && len(spare) > 0 {
		return <-spare
	}
	return make([]byte, n)
}

// write writes a part when it has been read.
func (r *reading) write(to PartWriter, copied *atomic.Uint64) error {
	if err := <-r.done; err != nil {
		return err
	}
	if r.data == nil {
		return to.Zero(r.off, r.n)
	}
	copied.Add(r.n)
	return to.Data(r.off, r.data)
}
