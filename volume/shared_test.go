package volume

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// A check and a recovery of a clone find what is lost of the objects that it shares, as far as the disk or a snapshot of it needs them.
func TestCheckClone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 64 * block // a segment
		ctx := context.Background()
		d, store := newSpace(t, 8<<20, func(o *Options) { o.SegmentBlocks = 64 })
		v := d.open()
		for i := range uint64(3) {
			d.write(v, 1, i*n, n)
		}
		d.write(v, 1, 4<<20, n) // in a page of the map that the clone does not change
		a := take(t, v, "a")
		if err := v.HoldSnapshot(ctx, a, format.ID{2}, true); err != nil {
			t.Fatal(err)
		}
		cd := d.cloneOf(v, format.ID{2}, a)
		c := cd.open()
		cd.write(c, 2, 0, n)
		take(t, c, "own")
		cd.write(c, 3, n, n)
		take(t, c, "last")
		time.Sleep(time.Minute)
		kill(c)
		kill(v)
		for _, one := range []struct {
			name   format.Name
			needed int
		}{
			{v.upload.name(format.KindSegment, 1), 0}, {v.upload.name(format.KindSegment, 2), 1}, {v.upload.name(format.KindSegment, 3), 1}, {v.upload.name(format.KindPages, 1), 1},
		} {
			name := one.name.String()
			b, err := store.get(name)
			if err != nil {
				t.Fatal(err)
			}
			check := func(why error) {
				t.Helper()
				found, err := Check(ctx, store, c.opts.ID, c.Stats().Checkpoint, nil)
				if err != nil || len(found.Damaged) != one.needed || one.needed > 0 && (found.Damaged[0].Object != name || !errors.Is(found.Damaged[0].Why, why)) {
					t.Errorf("%s, %v: %+v, %v", name, why, found, err)
				}
			}
			spoiled := append([]byte(nil), b...)
			spoiled[block+17] ^= 1
			_ = store.Put(ctx, name, spoiled)
			check(format.ErrCorrupt)
			_ = store.Delete(ctx, name)
			check(objects.ErrNotExist)
			if r, err := FindRecovery(ctx, cd.options(), ""); err != nil || r.Missing != one.needed {
				t.Errorf("a recovery without %s: %+v, %v", name, r, err)
			}
			_ = store.Put(ctx, name, b)
		}
	})
}

// A clone that has lost its log begins with its first checkpoint, also if that is on no record. Without it, it is not taken for an empty disk.
func TestRecoverNewClone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		d, store := newSpace(t, 8<<20, func(*Options) {})
		v := d.open()
		defer kill(v)
		d.write(v, 1, 0, 2*block)
		a := take(t, v, "a")
		if err := v.HoldSnapshot(ctx, a, format.ID{2}, true); err != nil {
			t.Fatal(err)
		}
		cd := d.cloneOf(v, format.ID{2}, a)
		c := cd.open()
		cd.write(c, 2, 0, block)
		if err := c.Close(ctx); err != nil {
			t.Fatal(err)
		}
		cd.log = newRingLog(64 << 20)
		o := cd.options()
		o.Size, o.Origin = 8<<20, &Origin{} // what the volume's record has
		_ = store.Delete(ctx, c.upload.name(format.KindCopy, 1).String())
		if r, err := FindRecovery(ctx, o, ""); err != nil || r.Since.IsZero() || r.Segments != 1 {
			t.Errorf("%+v, %v", r, err)
		}
		_ = store.Delete(ctx, c.upload.name(format.KindCheckpoint, 1).String())
		if r, err := FindRecovery(ctx, o, ""); err == nil {
			t.Errorf("without a checkpoint: %+v", r)
		}
	})
}
