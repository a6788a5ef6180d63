package volume

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// thin trims seven of each eight blocks in a range.
func (d *disk) thin(v *Volume, off, n uint64) {
	d.t.Helper()
	for at := off; at < off+n; at += 8 * block {
		if err := v.Discard(d.t.Context(), at+block, 7*block); err != nil {
			d.t.Fatal(err)
		}
	}
}

func thinned(b byte, n int) []byte {
	p := make([]byte, n)
	for at := 0; at < n; at += 8 * block {
		copy(p[at:], fill(b, block))
	}
	return p
}

// cloned makes a clone of a snapshot, and opens it.
func (d *disk) cloned(v *Volume, id, snapshot format.ID) (*disk, *Volume) {
	d.t.Helper()
	if err := v.HoldSnapshot(d.t.Context(), snapshot, id, true); err != nil {
		d.t.Fatal(err)
	}
	c := d.cloneOf(v, id, snapshot)
	return c, c.open()
}

// deletes deletes a snapshot, and returns what was promised and what was freed, in MiB.
func (d *disk) deletes(v *Volume, store *memory, name string) (promised, freed int) {
	d.t.Helper()
	time.Sleep(5 * time.Minute)
	before := store.size()
	for _, s := range v.Snapshots() {
		if s.Name != name {
			continue
		}
		if promised = int(s.Alone); v.DeleteSnapshot(d.t.Context(), s.ID) != nil {
			d.t.Fatal("it is not deleted")
		}
	}
	time.Sleep(5 * time.Minute)
	if s := v.Stats(); s.Freeing > 0 {
		d.t.Errorf("after %s is deleted, %d bytes are being freed for ever", name, s.Freeing)
	}
	return (promised + 1<<19) >> 20, (before - store.size() + 1<<19) >> 20
}

// A clone keeps only the objects in place that it needs. Older snapshots' other objects are merged.
func TestMergeBesideAClone(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 32 << 20
		d, store := newSpace(t, 2*n, func(*Options) {})
		v := d.open()
		defer kill(v)
		d.write(v, 1, 0, n+8<<20)
		take(t, v, "a")
		d.thin(v, 0, n+8<<20)
		take(t, v, "b")
		if err := v.Discard(t.Context(), 0, n); err != nil {
			t.Fatal(err)
		}
		c, clone := d.cloned(v, format.ID{7}, take(t, v, "c"))
		defer kill(clone)
		if promised, freed := d.deletes(v, store, "a"); freed != 28 || promised > freed {
			t.Errorf("%d MiB were promised, and %d freed", promised, freed)
		}
		wantPast(t, v, "b", 0, thinned(1, n+8<<20))
		c.want(clone, 0, append(make([]byte, n), thinned(1, 8<<20)...))
		if err := v.HoldSnapshot(t.Context(), v.Snapshots()[1].ID, clone.opts.ID, false); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(5 * time.Minute); store.size() > 6<<20 {
			t.Errorf("without the clone, the store has %d bytes", store.size())
		}
	})
}

// After a rollback, a newer snapshot can need objects that an older one with a clone does not.
func TestMergeBesideClonesAfterARollback(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 16 << 20
		d, store := newSpace(t, n, func(*Options) {})
		v := d.open()
		defer func() { kill(v) }()
		d.write(v, 1, 0, n)
		take(t, v, "a")
		d.thin(v, 0, n)
		b := take(t, v, "b")
		d.write(v, 2, 0, n)
		_, first := d.cloned(v, format.ID{7}, take(t, v, "c"))
		kill(first)
		if err := v.Rollback(t.Context(), b); err != nil {
			t.Fatal(err)
		}
		kill(v)
		v = d.open()
		c, second := d.cloned(v, format.ID{8}, take(t, v, "d"))
		defer kill(second)
		d.deletes(v, store, "a")
		c.want(second, 0, thinned(1, n))
	})
}

// A snapshot promises no space that its deletion does not free.
func TestPromisedSpaceBesideAClone(t *testing.T) {
	skipShort(t)
	const n = 32 << 20
	for name, c := range map[string]struct {
		change  func(*disk, *Volume)
		deleted string
		want    int
	}{
		"the clone needs a part of each object": {func(d *disk, v *Volume) { d.thin(v, 0, n) }, "a", 0},
		"the clone needs none of its objects":   {func(d *disk, v *Volume) { d.write(v, 2, 0, n) }, "a", 32},
		"the clone's own snapshot":              {func(d *disk, v *Volume) { d.write(v, 2, 0, n) }, "b", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, store := newSpace(t, n, func(*Options) {})
				v := d.open()
				defer kill(v)
				d.write(v, 1, 0, n)
				take(t, v, "a")
				c.change(d, v)
				_, clone := d.cloned(v, format.ID{7}, take(t, v, "b"))
				kill(clone)
				d.write(v, 3, 0, n)
				take(t, v, "c")
				if promised, freed := d.deletes(v, store, c.deleted); promised != c.want || freed != c.want {
					t.Errorf("%d MiB were promised, and %d freed; want %d", promised, freed, c.want)
				}
			})
		})
	}
}

// What a clone's snapshot shares with the origin, its deletion does not free.
func TestPromisedSpaceOfAClone(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 16 << 20
		d, store := newSpace(t, 2*n, func(*Options) {})
		v := d.open()
		defer kill(v)
		d.write(v, 1, 0, n)
		c, clone := d.cloned(v, format.ID{7}, take(t, v, "a"))
		defer kill(clone)
		c.write(clone, 2, n, 8<<20)
		take(t, clone, "x")
		take(t, clone, "y")
		c.write(clone, 3, 0, n+8<<20)
		take(t, clone, "z")
		c.deletes(clone, store, "y")
		if promised, freed := c.deletes(clone, store, "x"); promised != 8 || freed != 8 {
			t.Errorf("%d MiB were promised, and %d freed", promised, freed)
		}
	})
}
