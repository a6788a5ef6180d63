package volume

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// sparseSize is how much the guest of collecting writes.
const sparseSize = 8 << 20

// slowMerges is a store that takes a second for each merged object.
type slowMerges struct {
	*memory
	begun wait.Signal
}

func (s slowMerges) Put(ctx context.Context, name string, b []byte) error {
	if n, _ := format.ParseName(name); n.Kind == format.KindMerged {
		s.begun.Notify()
		time.Sleep(time.Second)
	}
	return s.memory.Put(ctx, name, b)
}

// collecting returns a volume with the snapshot "a" of an empty disk, whose guest has then written, and trimmed half of each segment. A checkpoint
// has begun to merge them into 16 objects.
func collecting(t *testing.T) (*memory, *Volume) {
	t.Helper()
	begun := wait.NewSignal()
	d, store := newSpace(t, sparseSize, func(o *Options) { o.SegmentBlocks, o.Store = 64, slowMerges{o.Store.(*memory), begun} })
	v := d.open()
	take(t, v, "a")
	openSnapshot(t, v, "a").Close()
	for off := uint64(0); off < sparseSize; off += 64 * block {
		d.write(v, 1, off, 64*block)
	}
	time.Sleep(time.Minute)
	for off := uint64(0); off < sparseSize; off += 64 * block {
		if err := v.Discard(context.Background(), off, 32*block); err != nil {
			t.Fatal(err)
		}
	}
	<-begun
	return store, v
}

// A clone, the reader of a new snapshot and a resize don't wait for a collection: neither for one that runs, nor for one of their own checkpoint.
func TestNobodyWaitsForCollections(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]func(context.Context, *testing.T, *Volume) error{
		"clone": func(ctx context.Context, _ *testing.T, v *Volume) error {
			return v.HoldSnapshot(ctx, format.ID{'a'}, format.ID{2}, true)
		},
		"clone of a new snapshot": func(ctx context.Context, t *testing.T, v *Volume) error {
			b := take(t, v, "b")
			if err := v.HoldSnapshot(ctx, b, format.ID{2}, true); err != nil {
				return err
			}
			defer time.Sleep(idleAfter)
			return v.HoldSnapshot(context.Background(), b, format.ID{2}, false) // else its objects stay as they are
		},
		"export": func(ctx context.Context, t *testing.T, v *Volume) error {
			take(t, v, "b")
			s, err := v.OpenSnapshot(ctx, "b")
			if err == nil {
				s.Close()
			}
			return err
		},
		"resize": func(ctx context.Context, _ *testing.T, v *Volume) error { return v.Grow(ctx, 2*sparseSize) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				store, v := collecting(t)
				defer kill(v)
				ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
				defer cancel()
				if err := wait(ctx, t, v); err != nil {
					t.Fatal(err)
				}
				time.Sleep(20 * time.Second) // the next checkpoint catches up
				if size := store.size(); size > sparseSize*7/10 {
					t.Errorf("%d bytes are stored for %d", size, sparseSize/2)
				}
			})
		})
	}
}

// Space comes back though somebody waits for each checkpoint, and the guest never rests.
func TestCollectionsGetTheirTurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, v := collecting(t)
		defer kill(v)
		defer v.checkpoints.expedite(layout.AnySnapshot)()
		for i := range 100 {
			name := fmt.Sprint("s", i)
			id := take(t, v, name)
			openSnapshot(t, v, name).Close()
			remove(t, v, id)
		}
		synctest.Wait()
		if size := store.size(); size > sparseSize*7/10 {
			t.Errorf("%d bytes are stored for %d", size, sparseSize/2)
		}
	})
}
