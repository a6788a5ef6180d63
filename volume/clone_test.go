package volume

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// cloneOf returns a disk whose volume begins with a snapshot of v, which is in the same store.
func (d *disk) cloneOf(v *Volume, id, snapshot format.ID) *disk {
	c := newDisk(d.t)
	c.log = newRingLog(64 << 20)
	at := v.Stats().Checkpoint
	c.edit = func(o *Options) {
		d.edit(o)
		o.ID, o.Size, o.Origin = id, 0, &Origin{Volume: v.opts.ID, Snapshot: snapshot, Checkpoint: at}
	}
	return c
}

// A clone begins as the snapshot, and is a disk of its own then. Whatever happens to the first disk, it has its blocks; a clone of the clone
// has them, too.
func TestClone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		monday := take(t, v, "monday")
		d.write(v, 2, 0, n/2)
		second, third := format.ID{2}, format.ID{3}
		if _, err := d.cloneOf(v, second, monday).tryOpen(); err == nil {
			t.Error("a clone without a checkpoint")
		}
		openSnapshot(t, v, "monday").Close()
		if _, err := d.cloneOf(v, second, monday).tryOpen(); !errors.Is(err, ErrNotHeld) {
			t.Errorf("a snapshot that is not kept for the clone: %v", err)
		}
		if err := v.HoldSnapshot(ctx, monday, second, true); err != nil {
			t.Fatal(err)
		}
		cd := d.cloneOf(v, second, monday)
		c := cd.open()
		cd.want(c, 0, fill(1, n))
		cd.write(c, 3, 0, n/4)
		if err := v.DeleteSnapshot(ctx, monday); err != nil || names(v) != "" {
			t.Errorf("%v; snapshots %s", err, names(v))
		}
		if err := v.HoldSnapshot(ctx, monday, second, true); err != nil { // it is held already
			t.Error(err)
		}
		for round := range byte(6) { // the first disk moves and frees what it has
			d.write(v, 10+round, uint64(round)*n/8, n/4)
			time.Sleep(time.Minute)
		}
		take(t, c, "own")
		if err := c.HoldSnapshot(ctx, format.ID{'o', 'w', 'n'}, third, true); err != nil {
			t.Fatal(err)
		}
		gd := cd.cloneOf(c, third, format.ID{'o', 'w', 'n'})
		g := gd.open()
		gd.write(g, 4, n-block, block)
		for range 2 {
			cd.want(c, 0, append(fill(3, n/4), fill(1, n*3/4)...))
			gd.want(g, 0, append(append(fill(3, n/4), fill(1, n*3/4-block)...), fill(4, block)...))
			if used := g.Stats().Used; used < n || used > n+block {
				t.Errorf("the clone of the clone holds %d bytes", used)
			}
			time.Sleep(5 * time.Minute)
			kill(c)
			kill(g)
			c, g = cd.open(), gd.open()
		}
		kill(g)
		for name := range store.names() { // the clones are deleted, the last one first
			if n, _ := format.ParseName(name); n.Volume == third {
				_ = store.Delete(ctx, name)
			}
		}
		if err := errors.Join(c.HoldSnapshot(ctx, format.ID{'o', 'w', 'n'}, third, false), v.HoldSnapshot(ctx, monday, second, false)); err != nil {
			t.Error(err)
		}
		kill(c)
		for name := range store.names() {
			if n, _ := format.ParseName(name); n.Volume == second {
				_ = store.Delete(ctx, name)
			}
		}
		time.Sleep(5 * time.Minute)
		if size, used := store.size(), int(v.Stats().Used); size > used*11/10 {
			t.Errorf("%d bytes are stored, and the disk holds %d", size, used)
		}
		kill(v)
	})
}

// What a clone needs stays where it is, also when the map of an older snapshot is lost, and so the table no longer counts right.
func TestCloneAfterLostMap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 6 << 20
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		a := take(t, v, "a")
		d.write(v, 2, 0, n/4)
		b := take(t, v, "b")
		openSnapshot(t, v, "b").Close()
		if err := v.HoldSnapshot(ctx, b, format.ID{2}, true); err != nil {
			t.Fatal(err)
		}
		cd := d.cloneOf(v, format.ID{2}, b)
		c := cd.open()
		want := append(fill(2, n/4), fill(1, n*3/4)...)
		cd.want(c, 0, want)
		kill(c)
		kill(v)
		for _, s := range v.state.layout.Top().Snapshots {
			for _, kind := range lookup.Kinds {
				if s.ID == a {
					_ = store.Delete(ctx, format.Name{Volume: v.opts.ID, Kind: kind, Number: s.Checkpoint}.String())
				}
			}
		}
		v = d.open()
		d.write(v, 3, 0, n)
		if err := v.DeleteSnapshot(ctx, a); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		wantPast(t, v, "b", 0, want)
		c = cd.open()
		cd.want(c, 0, want)
		kill(c)
		kill(v)
	})
}

// A snapshot has no more clones than a checkpoint can name.
func TestManyClones(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		d, _ := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, block)
		a := take(t, v, "a")
		openSnapshot(t, v, "a").Close()
		var all sync.WaitGroup
		failed := atomic.Int64{}
		for i := range format.MaxHolders + 1 {
			all.Go(func() {
				if err := v.HoldSnapshot(ctx, a, format.ID{9, byte(i), byte(i >> 8)}, true); err != nil {
					failed.Add(1)
				}
			})
		}
		all.Wait()
		kill(v)
		v, err := d.tryOpen()
		if err != nil || failed.Load() != 1 {
			t.Fatalf("%d clones refused; the volume opens: %v", failed.Load(), err)
		}
		kill(v)
	})
}

// A clone whose blocks are all discarded holds nothing, although its table has the objects of its origin.
func TestEmptyClone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		ctx := context.Background()
		d, _ := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		defer kill(v)
		d.write(v, 1, 0, n)
		take(t, v, "a")
		d.write(v, 2, 0, n/4)
		b := take(t, v, "b")
		if err := v.HoldSnapshot(ctx, b, format.ID{2}, true); err != nil {
			t.Fatal(err)
		}
		c := d.cloneOf(v, format.ID{2}, b).open()
		defer kill(c)
		if err := c.Discard(ctx, 0, c.Size()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		if used := c.Stats().Used; used != 0 {
			t.Errorf("the empty clone holds %d bytes", used)
		}
	})
}

// A clone is deleted while the checkpoint that keeps its snapshot is being made. The release is done when a later one says so.
func TestReleaseOvertakesHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, _ := newSpace(t, 64<<20, func(o *Options) { o.Store = slow{o.Store.(*memory)} })
		v := d.open()
		a, clone := take(t, v, "a"), format.ID{2}
		openSnapshot(t, v, "a").Close()
		short, cancel := context.WithTimeout(context.Background(), time.Millisecond)
		defer cancel()
		if err := v.HoldSnapshot(short, a, clone, true); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		if err := v.HoldSnapshot(context.Background(), a, clone, false); err != nil {
			t.Fatal(err)
		}
		released := v.Stats().Checkpoint
		time.Sleep(time.Minute)
		kill(v)
		if now := v.Stats().Checkpoint; v.state.layout.Holds(a, clone) || now != released {
			t.Errorf("held: %v; released with checkpoint %s, and the last is %s", v.state.layout.Holds(a, clone), released, now)
		}
	})
}

// unsure is a store with a copy that is down: it lists and reads what it has, but can't say that an object is absent.
type unsure struct{ *memory }

func (s unsure) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	b, err := s.memory.Tail(ctx, name, most)
	if err != nil {
		return nil, errors.New("a copy that may have the object does not answer")
	}
	return b, nil
}

// A clone begins with one copy of its checkpoint. The second must not wait for a host that is down.
func TestCloneWhileACopyIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := newSpace(t, 64<<20, func(*Options) {})
		origin := d.open()
		defer kill(origin)
		d.write(origin, 1, 0, block)
		snapshot, id := take(t, origin, "s"), format.ID{2}
		d.must(origin.HoldSnapshot(t.Context(), snapshot, id, true))
		c := d.cloneOf(origin, id, snapshot)
		o := c.options()
		o.Store = unsure{store}
		v, err := Open(t.Context(), o)
		d.must(err)
		defer kill(v)

		time.Sleep(time.Minute)
		second := v.upload.name(format.KindCopy, 1).String()
		if s := v.Stats(); s.StoreError != nil || !store.names()[second] || !v.deleter.isIdle() {
			t.Errorf("the store has the second copy: %v; its error is %v", store.names()[second], s.StoreError)
		}
	})
}
