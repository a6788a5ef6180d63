package image

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/rbddiff"
)

// changedDisk is a disk to which a diff is applied.
type changedDisk interface {
	Write(ctx context.Context, p []byte, off uint64) error
	Zero(ctx context.Context, off, n uint64) error
}

// applyDiff makes the changes that a diff has, several at a time: they don't overlap.
func applyDiff(ctx context.Context, to changedDisk, from *rbddiff.Reader, copied *atomic.Uint64) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(chunksAtOnce)
	err := eachChange(from, func(p rbddiff.Part, data []byte) error {
		copied.Add(uint64(len(data)))
		g.Go(func() error {
			if p.Zero {
				return to.Zero(gctx, p.Off, p.Len)
			}
			return to.Write(gctx, data, p.Off)
		})
		return gctx.Err()
	})
	if werr := g.Wait(); werr != nil {
		err = werr
	}
	return cmp.Or(context.Cause(ctx), err)
}

// eachChange calls f for the parts of a diff. Of a part with data, it passes up to 1 MiB at a time, which f may keep.
func eachChange(from *rbddiff.Reader, f func(p rbddiff.Part, data []byte) error) error {
	for {
		p, err := from.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && p.Zero && p.Len > 0 {
			err = f(p, nil)
		}
		for end := p.Off + p.Len; err == nil && !p.Zero && p.Off < end; p.Off += p.Len {
			p.Len = min(end-p.Off, chunk-p.Off%chunk)
			data := make([]byte, p.Len)
			if _, err = io.ReadFull(from, data); err == nil {
				err = f(p, data)
			}
		}
		if err != nil {
			return err
		}
	}
}

// ErrDiffers means that a snapshot is not what a diff says.
var ErrDiffers = errors.New("the snapshot has other data")

// CompareDiff returns ErrDiffers unless a snapshot is the result of applying a diff to its base snapshot, or to an empty disk.
func CompareDiff(ctx context.Context, s Snapshot, from *rbddiff.Reader, compared *atomic.Uint64) error {
	h, at := from.Header(), uint64(0)
	if roundUp(h.Size) != s.Size() {
		return ErrDiffers
	}
	err := eachChange(from, func(p rbddiff.Part, data []byte) error {
		if err := wantUnchanged(ctx, s, h.From, at, p.Off); err != nil {
			return err
		}
		at = p.Off + p.Len
		compared.Add(uint64(len(data)))
		if p.Zero {
			return wantUnchanged(ctx, s, "", p.Off, at)
		}
		now := make([]byte, len(data))
		if err := s.Read(ctx, now, p.Off); err != nil {
			return err
		}
		if string(now) != string(data) {
			return ErrDiffers
		}
		return nil
	})
	if err != nil {
		return err
	}
	return wantUnchanged(ctx, s, h.From, at, s.Size())
}

// wantUnchanged returns ErrDiffers if a range has changed since an older snapshot, or has data if that is "".
func wantUnchanged(ctx context.Context, s Snapshot, older string, off, end uint64) error {
	for off < end {
		all, err := stretches(func(f func(uint64, bool) bool) error {
			if older == "" {
				return s.Allocation(ctx, off, end-off, func(n uint64, hole bool) bool { return f(n, !hole) })
			}
			return s.Changes(ctx, older, off, end-off, f)
		})
		if err != nil {
			return err
		}
		for _, a := range all {
			if a.is {
				return ErrDiffers
			}
			off += a.n
		}
	}
	return nil
}
