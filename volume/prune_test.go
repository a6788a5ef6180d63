package volume

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// A deleted volume keeps in its store what its clones need, and nothing else, also when one of them is deleted later.
func TestPrune(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		take(t, v, "old") // what only it has goes
		d.write(v, 2, 0, n)
		a := take(t, v, "a")
		d.write(v, 3, 0, n/2)
		b := take(t, v, "b")
		d.write(v, 4, 0, n)
		openSnapshot(t, v, "b").Close()
		ofA, ofB := format.ID{2}, format.ID{3}
		if err := errors.Join(v.HoldSnapshot(ctx, a, ofA, true), v.HoldSnapshot(ctx, b, ofB, true)); err != nil {
			t.Fatal(err)
		}
		ad, bd := d.cloneOf(v, ofA, a), d.cloneOf(v, ofB, b)
		late := d.cloneOf(v, ofB, b) // a clone whose disk nobody has made before the volume is deleted
		at := v.Stats().Checkpoint
		kill(v)
		ca := ad.open()
		prune := func(gone format.ID, clones ...format.ID) {
			r := Retired{Volume: v.opts.ID, Checkpoint: at, Clones: clones, Gone: gone}
			if err := r.Prune(ctx, store, func() {}); err != nil {
				t.Fatal(err)
			}
		}
		want := func(size int) {
			if got := store.size(); got > size*12/10 || got < size {
				t.Errorf("%d bytes are stored, want about %d", got, size)
			}
		}
		unknown := Retired{Volume: v.opts.ID, Checkpoint: at, Clones: []format.ID{ofA, {9}}}
		if err := unknown.Prune(ctx, store, func() {}); !errors.Is(err, ErrNotHeld) {
			t.Errorf("for a clone that is not known: %v", err)
		}
		prune(format.ID{}, ofA, ofB)
		want(n + n/2)
		ad.want(ca, 0, fill(2, n))
		cb := bd.open()
		bd.want(cb, 0, append(fill(3, n/2), fill(2, n/2)...))
		kill(cb)
		for name := range store.names() {
			if n, _ := format.ParseName(name); n.Volume == ofB {
				_ = store.Delete(ctx, name)
			}
		}
		kill(ca)
		prune(ofA, ofB)
		want(n)
		cb = late.open()
		late.want(cb, 0, append(fill(3, n/2), fill(2, n/2)...))
		kill(cb)
	})
}

// Without a page of a snapshot's map, nobody knows what the clone needs: all that is not newer stays.
func TestPruneWithDamagedMap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		a := take(t, v, "a")
		openSnapshot(t, v, "a").Close()
		clone := format.ID{2}
		if err := v.HoldSnapshot(ctx, a, clone, true); err != nil {
			t.Fatal(err)
		}
		cd := d.cloneOf(v, clone, a)
		c := cd.open()
		cd.want(c, 0, fill(1, n)) // its pages are in memory
		d.write(v, 2, 0, n)
		time.Sleep(5 * time.Minute)
		at := v.Stats().Checkpoint
		kill(v)
		for name := range store.names() {
			if o, _ := format.ParseName(name); o.Volume == v.opts.ID && o.Kind == format.KindPages {
				b, _ := store.get(name)
				_ = store.Put(ctx, name, make([]byte, len(b)))
			}
		}
		r := Retired{Volume: v.opts.ID, Checkpoint: at, Clones: []format.ID{clone}}
		if err := r.Prune(ctx, store, func() {}); err != nil {
			t.Fatal(err)
		}
		cd.want(c, 0, fill(1, n))
		kill(c)
		if size := store.size(); size > n*13/10 {
			t.Errorf("%d bytes are stored, and the clone needs %d", size, n)
		}
	})
}

// Fifty generations of clones, each of which is deleted before its own clone: nothing is copied, and the last is read with as many requests as the first.
func TestFiftyGenerations(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n, generations = 20 << 20, 50
		ctx := context.Background()
		d, inner := newSpace(t, 64<<20, func(*Options) {})
		store := &counted{memory: inner}
		edit := d.edit
		d.edit = func(o *Options) {
			edit(o)
			o.Store = store
		}
		reads := func(d *disk) int64 { // of a disk whose gateway has just started
			v := d.open()
			defer kill(v)
			before := store.requests.Load()
			d.want(v, 0, fill(1, n))
			return store.requests.Load() - before
		}
		v := d.open()
		d.write(v, 1, 0, n)
		take(t, v, "first") // so that the map is stored
		openSnapshot(t, v, "first").Close()
		kill(v)
		first, size := reads(d), inner.size()
		for i := range byte(generations) {
			v := d.open()
			s := take(t, v, "s")
			openSnapshot(t, v, "s").Close()
			id := format.ID{100, i}
			if err := v.HoldSnapshot(ctx, s, id, true); err != nil {
				t.Fatal(err)
			}
			next := d.cloneOf(v, id, s)
			kill(next.open())
			r := Retired{Volume: v.opts.ID, Checkpoint: v.Stats().Checkpoint, Clones: []format.ID{id}}
			kill(v)
			if err := r.Prune(ctx, store, func() {}); err != nil {
				t.Fatal(err)
			}
			d = next
		}
		if last := reads(d); last > first+5 { // the sweep of an open may be among them
			t.Errorf("reading the last takes %d requests, and reading the first one took %d", last, first)
		}
		if now := inner.size(); now > size+generations*64<<10 {
			t.Errorf("the store has %d bytes, and had %d", now, size)
		}
	})
}
