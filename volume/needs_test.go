package volume

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// listed returns the objects of a volume in a store, without the second copies of checkpoints if these are not wanted.
func listed(t *testing.T, store objects.Store, id format.ID, second bool) map[format.Name]int64 {
	t.Helper()
	all := map[format.Name]int64{}
	err := store.List(t.Context(), id.String()+"/", func(name string, size int64) error {
		if n, _ := format.ParseName(name); second || n.Kind != format.KindCopy {
			all[n] = size
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// sameObjects checks that just the stored objects are needed, and that none is smaller than it is said to be.
func sameObjects(t *testing.T, what string, needed, stored map[format.Name]int64) {
	t.Helper()
	if !maps.EqualFunc(needed, stored, func(least, size int64) bool { return least <= size }) {
		t.Errorf("%s: needed are %v, and stored are %v", what, needed, stored)
	}
}

// without reads a store that lacks an object.
func without(store objects.Store, lost format.Name) needs.Reader {
	return func(ctx context.Context, name string, most int64) ([]byte, error) {
		if name == lost.String() {
			return nil, objects.ErrNotExist
		}
		return store.Tail(ctx, name, most)
	}
}

// A gateway knows what the volume needs from its head, and an agent finds the same from the gateway's report, whichever object its copy has lost.
func TestNeeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, 20<<20)
		take(t, v, "a")
		openSnapshot(t, v, "a").Close()
		old := v.Stats()
		d.write(v, 2, 0, 10<<20)
		take(t, v, "b")
		openSnapshot(t, v, "b").Close()
		for pattern := range byte(2) { // segments behind the checkpoint, of two gateways
			if err := v.Close(ctx); err != nil {
				t.Fatal(err)
			}
			v = d.open()
			d.write(v, 3+pattern, uint64(30+pattern)<<20, 1<<20)
		}
		defer kill(v)
		if err := v.pack(ctx); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		id, stored := v.opts.ID, listed(t, store, v.opts.ID, false)
		sameObjects(t, "by the head", maps.Collect(v.state.neededObjects().All), stored)
		ofCopy := func(s Stats, lost format.Name) map[format.Name]int64 {
			var r needs.Reported
			r.Checkpoint, _ = format.ParseNumber(s.Checkpoint)
			r.Segment, _ = format.ParseNumber(s.Segment)
			r.NoSegment = s.Segment == ""
			has := listed(t, store, id, true)
			delete(has, lost)
			found, err := needs.OfCopy(ctx, without(store, lost), id, has, r)
			if err != nil {
				t.Fatal(err)
			}
			return found.Sizes
		}
		sameObjects(t, "by the report", ofCopy(v.Stats(), format.Name{}), stored)
		sameObjects(t, "by a report without a segment", ofCopy(Stats{Checkpoint: v.Stats().Checkpoint}, format.Name{}),
			stored)
		for lost := range stored {
			if _, ok := ofCopy(v.Stats(), lost)[lost]; !ok {
				t.Errorf("the loss of %v is not noticed", lost)
			}
		}
		for n := range ofCopy(old, format.Name{}) {
			if _, ok := stored[n]; !ok {
				t.Errorf("by an old report, %v is needed, which was deleted", n)
			}
		}
	})
}

// A deleted volume needs just what is left after it was pruned.
func TestNeedsOfDeletedVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, 20<<20)
		a := take(t, v, "a")
		d.write(v, 2, 0, 10<<20)
		b := take(t, v, "b")
		d.write(v, 3, 0, 20<<20)
		openSnapshot(t, v, "b").Close()
		clones := []format.ID{{2}, {3}}
		if err := errors.Join(v.HoldSnapshot(ctx, a, clones[0], true), v.HoldSnapshot(ctx, b, clones[1], true)); err != nil {
			t.Fatal(err)
		}
		id, checkpoint := v.opts.ID, v.Stats().Checkpoint
		at, _ := format.ParseNumber(checkpoint)
		kill(v)
		for ; len(clones) > 0; clones = clones[1:] {
			if err := (&Retired{Volume: id, Checkpoint: checkpoint, Clones: clones}).Prune(ctx, store, func() {}); err != nil {
				t.Fatal(err)
			}
			stored := listed(t, store, id, false)
			for _, lost := range append(slices.Collect(maps.Keys(stored)), format.Name{}) {
				found, err := needs.OfDeleted(ctx, without(store, lost), id, at, clones)
				if err != nil {
					t.Fatal(err)
				}
				if lost.Kind != format.KindPages {
					sameObjects(t, "without "+lost.String(), found.Sizes, stored)
				} else if !slices.Equal(found.Unusable, []format.Name{lost}) {
					t.Errorf("without %v: %v can't be used", lost, found.Unusable)
				}
			}
		}
	})
}
