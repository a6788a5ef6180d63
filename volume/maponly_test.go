package volume

import (
	"errors"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/internal/needs"
)

// change writes 16 KiB of one byte, and takes a snapshot with its checkpoint.
func (d *disk) change(v *Volume, i int) format.ID {
	d.t.Helper()
	d.write(v, byte(i+1), uint64(i)*4*block, 4*block)
	id := take(d.t, v, fmt.Sprint("s", i))
	openSnapshot(d.t, v, fmt.Sprint("s", i)).Close()
	return id
}

// wantChange checks that a snapshot has its own change, and not the next change.
func wantChange(t *testing.T, v *Volume, i int) {
	t.Helper()
	wantPast(t, v, fmt.Sprint("s", i), uint64(i)*4*block, append(fill(byte(i+1), 4*block), fill(0, block)...))
}

// lose removes both copies of a checkpoint.
func lose(t *testing.T, store *memory, v *Volume, n format.Number) {
	t.Helper()
	for _, kind := range lookup.Kinds {
		if err := store.Delete(t.Context(), format.Name{Volume: v.opts.ID, Kind: kind, Number: n}.String()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMapOnlySnapshotsGrowWithTheirCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := newSpace(t, 1<<30, func(*Options) {})
		v := d.open()
		defer kill(v)
		stored := func() (sum int64) {
			time.Sleep(time.Minute) // for deletions
			for _, size := range listed(t, store, v.opts.ID, true) {
				sum += size
			}
			return sum
		}
		const few = 100
		var each int64
		var ids []format.ID
		for i := range MaxSnapshots {
			if ids = append(ids, d.change(v, i)); len(ids) == few {
				each = stored() / few
			}
		}
		all := stored()
		t.Logf("%d snapshots take %d bytes each, and %d take %d", few, each, MaxSnapshots, all/MaxSnapshots)
		if all > each*MaxSnapshots*102/100 {
			t.Error("the space grows faster than the count")
		}
		for _, i := range []int{0, few, MaxSnapshots - 1} {
			wantChange(t, v, i)
		}
		for _, id := range ids[MaxSnapshots-3:] {
			if err := v.DeleteSnapshot(t.Context(), id); err != nil {
				t.Fatal(err)
			}
		}
		if left, counted := stored(), int64(v.Stats().Stored); counted < left*9/10 || counted > left*11/10 {
			t.Errorf("the store has %d bytes, and the gateway counts %d", left, counted)
		}
		sameObjects(t, "after deletions", maps.Collect(v.state.neededObjects().All), listed(t, store, v.opts.ID, false))
	})
}

// A volume gets map-only snapshots from the first such snapshot on, until the last is deleted.
func TestMapOnlyOutlastsItsGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		on := false
		d, _ := newSpace(t, 64<<20, func(o *Options) { o.FullSnapshots = !on })
		var ids []format.ID
		for i, want := range []bool{false, true, true, false} {
			on = i == 1
			v := d.open()
			for _, id := range ids[min(1, i):] {
				if i < 3 {
					break
				}
				if err := v.DeleteSnapshot(t.Context(), id); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Minute)
			ids = append(ids, d.change(v, i))
			if all := v.state.top().Snapshots; all[len(all)-1].MapOnly != want {
				t.Errorf("snapshot %d is %+v", i, all[len(all)-1])
			}
			wantChange(t, v, 0)
			kill(v)
		}
	})
}

// A map is never taken for the volume's checkpoint: its empty table would make all objects garbage.
func TestMapIsNoCheckpoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		for i := range 3 {
			d.change(v, i)
			synctest.Wait() // a second copy that is stored after its deletion stays until the next sweep
		}
		time.Sleep(time.Minute)
		kill(v)
		id, newest := v.opts.ID, v.state.top().Snapshots[2]
		if c, err := Check(ctx, store, id, v.Stats().Checkpoint, func(_, _ int64) {}); err != nil || len(c.Damaged) > 0 {
			t.Errorf("%+v, %v", c, err)
		}

		// The map has a second copy, and the newest checkpoint lacks it.
		stored, has := listed(t, store, id, false), listed(t, store, id, true)
		delete(has, format.Name{Volume: id, Kind: format.KindCopy, Number: newest.Full()})
		found, err := needs.OfCopy(ctx, without(store, format.Name{}), id, has, needs.Reported{Checkpoint: v.state.top().Snapshots[0].Full()})
		if err != nil {
			t.Fatal(err)
		}
		for n := range stored {
			if !found.Set().Keeps(n) {
				t.Errorf("an audit would not keep %v", n)
			}
		}

		for _, s := range v.state.top().Snapshots {
			lose(t, store, v, s.Full())
		}
		if c, err := Check(ctx, store, id, "", func(_, _ int64) {}); err != nil || len(c.Damaged) != 1 {
			t.Errorf("a check of maps alone: %+v, %v", c, err)
		}
		d.log = newRingLog(64 << 20)
		if r, err := FindRecovery(ctx, d.options(), ""); !errors.Is(err, ErrDamaged) {
			t.Errorf("a recovery from maps alone: %+v, %v", r, err)
		}
	})
}

// If both copies of the newest checkpoint are lost, a recovery starts from the newest snapshot.
func TestRecoverFromMapOnlySnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		for i := range 3 {
			d.change(v, i)
		}
		if err := v.Grow(t.Context(), 128<<20); err != nil { // which makes a checkpoint
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		kill(v)
		lose(t, store, v, v.state.layout.Head().Checkpoint)
		d.log = newRingLog(64 << 20)
		if r := d.recoverDisk(""); r.Missing > 0 {
			t.Errorf("%+v", r)
		}
		v = d.open()
		defer kill(v)
		d.change(v, 3)
		for i := range 4 {
			wantChange(t, v, i)
		}
	})
}

// Deleting the newest snapshots, as each backup does with its own, leaves a checkpoint from which a recovery can start.
func TestRecoverAfterTheNewestSnapshotsAreDeleted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ taken, deleted, recovered int }{{2, 1, 1}, {6, 2, 4}, {6, 4, 1}} {
		synctest.Test(t, func(t *testing.T) {
			d, store := newSpace(t, 64<<20, func(*Options) {})
			v := d.open()
			var ids []format.ID
			for i := range c.taken {
				ids = append(ids, d.change(v, i))
			}
			for _, id := range ids[c.taken-c.deleted:] {
				if err := v.DeleteSnapshot(t.Context(), id); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Minute)
			kill(v)
			lose(t, store, v, v.state.layout.Head().Checkpoint)
			d.log = newRingLog(64 << 20)
			if r := d.recoverDisk(""); r.Missing > 0 {
				t.Errorf("%+v: got %+v, want no missing objects", c, r)
			}

			v = d.open()
			defer kill(v)
			for i := range c.recovered {
				wantChange(t, v, i)
			}
			time.Sleep(time.Minute)
			found, err := Check(t.Context(), store, v.opts.ID, v.Stats().Checkpoint, func(_, _ int64) {})
			if err != nil || len(found.Damaged) > 0 {
				t.Errorf("%+v: got %+v and %v, want no damage", c, found, err)
			}
		})
	}
}
