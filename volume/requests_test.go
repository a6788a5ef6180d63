package volume

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// These tests count the requests to the store, which cost time and money.

// counted counts the requests to a store.
type counted struct {
	*memory
	requests, lists atomic.Int64 // all, and those that list names
}

func (c *counted) Put(ctx context.Context, name string, b []byte) error {
	c.requests.Add(1)
	return c.memory.Put(ctx, name, b)
}

func (c *counted) Get(ctx context.Context, name string, off int64, p []byte) error {
	c.requests.Add(1)
	return c.memory.Get(ctx, name, off, p)
}

func (c *counted) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	c.requests.Add(1)
	return c.memory.Tail(ctx, name, most)
}

func (c *counted) Delete(ctx context.Context, name string) error {
	c.requests.Add(1)
	return c.memory.Delete(ctx, name)
}

func (c *counted) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	c.requests.Add(1)
	c.lists.Add(1)
	return c.memory.List(ctx, prefix, visit)
}

// newCounted returns a disk whose requests are counted.
func newCounted(t *testing.T, size uint64) (*disk, *counted) {
	t.Helper()
	c := &counted{}
	d, store := newSpace(t, size, func(o *Options) { o.Store = c })
	c.memory = store
	return d, c
}

// An idle volume asks its store for nothing, also if it has a thousand snapshots: requests cost money.
func TestIdleVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, c := newCounted(t, 64<<20)
		v := d.open()
		for round := range byte(3) {
			d.write(v, round+1, 0, 20<<20)
		}
		for i := range 1000 {
			take(t, v, fmt.Sprintf("%d.", i))
		}
		time.Sleep(10 * time.Minute)
		before := c.requests.Load()
		time.Sleep(24 * time.Hour)
		if n := c.requests.Load() - before; before == 0 || n > 0 {
			t.Errorf("%d requests, and %d in a day without any", before, n)
		}
		kill(v)
	})
}

// A gateway lists the store when it opens the volume, and never again, whatever is written, kept, deleted and freed.
func TestListsOnlyAtOpen(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		d, store := newCounted(t, 64<<20)
		for range 2 {
			v := d.open()
			synctest.Wait()
			opened := store.lists.Load()
			for i := range byte(20) {
				d.write(v, i, uint64(i%4)*8<<20, 12<<20)
				id := take(t, v, "a")
				openSnapshot(t, v, "a").Close()
				remove(t, v, id)
				time.Sleep(time.Minute)
			}
			if n := store.lists.Load() - opened; n > 0 {
				t.Errorf("the store was listed %d times", n)
			}
			kill(v)
		}
		if n := store.lists.Load(); n != 3 { // the first one also looks whether the store has the volume already
			t.Errorf("two gateways have listed the store %d times", n)
		}
	})
}

// A backup of what has changed since the last one takes as many requests as that has objects, however much the disk holds.
func TestRequestsOfABackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		backup := func(n int) int64 {
			d, store := newCounted(t, 1<<30)
			v := d.open()
			for off := range n >> 20 {
				d.write(v, 1, uint64(off)<<20, 1<<20)
			}
			take(t, v, "monday")
			time.Sleep(5 * time.Minute) // so that the two days share no object
			d.write(v, 2, 8<<20, 4<<20)
			take(t, v, "tuesday")
			openSnapshot(t, v, "tuesday").Close()
			time.Sleep(5 * time.Minute)
			kill(v)
			v = d.open()
			defer kill(v)
			time.Sleep(time.Minute) // the sweep has ended
			before := store.requests.Load()
			if got, want := changes(t, v, "tuesday", "monday", 0, 1<<30), fmt.Sprintf("u%d c%d u%d ", 8<<20, 4<<20, 1<<30-12<<20); got != want {
				t.Errorf("changes %s, want %s", got, want)
			}
			// One read of both halves would run them in parallel, and each might fetch the
			// segment's checksums.
			wantPast(t, v, "tuesday", 8<<20, fill(2, 2<<20))
			wantPast(t, v, "tuesday", 10<<20, fill(2, 2<<20))
			return store.requests.Load() - before
		}
		if small, large := backup(16<<20), backup(256<<20); small == 0 || large > small {
			t.Errorf("%d requests for a disk that holds 16 MiB, and %d for one that holds 256 MiB", small, large)
		}
	})
}

// A snapshot of a large disk is deleted without a request to the store, and so at once; its space comes back later.
func TestDeleteAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, n = 4 << 40, 20 << 20
		d, store := newSpace(t, size, func(*Options) {})
		away, first := &faulty{Store: store}, d.edit
		d.edit = func(o *Options) {
			first(o)
			o.Store = away
		}
		v := d.open()
		d.write(v, 1, size-n, n)
		id := take(t, v, "a")
		d.write(v, 2, size-n, n)
		time.Sleep(5 * time.Minute)
		full := store.size()
		away.fail(errors.New("the store is away"))
		begun := time.Now()
		remove(t, v, id)
		if took := time.Since(begun); took > 0 || names(v) != "" {
			t.Errorf("it took %v; snapshots %q", took, names(v))
		}
		away.fail(nil)
		time.Sleep(5 * time.Minute)
		if freed := full - store.size(); freed < n {
			t.Errorf("%d bytes are freed, and the snapshot alone had %d", freed, n)
		}
		kill(v)
	})
}

// blkdiscard of a whole disk: an empty one, a full one, and a clone, whose origin keeps its data.
func TestDiscardAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, n = 16 << 30, 40 << 20
		ctx := context.Background()
		d, store := newSpace(t, size, func(*Options) {})
		v := d.open()
		discard := func(v *Volume) {
			t.Helper()
			if err := v.Discard(ctx, 0, size); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Minute)
			if used := v.Stats().Used; used > 0 {
				t.Errorf("%d bytes are used", used)
			}
		}
		discard(v)
		empty := store.size()
		d.write(v, 1, size-n, n)
		a := take(t, v, "a")
		openSnapshot(t, v, "a").Close()
		clone := format.ID{2}
		if err := v.HoldSnapshot(ctx, a, clone, true); err != nil {
			t.Fatal(err)
		}
		cd := d.cloneOf(v, clone, a)
		c := cd.open()
		cd.want(c, size-n, fill(1, n))
		discard(c)
		cd.want(c, size-n, make([]byte, n))
		kill(c)
		d.want(v, size-n, fill(1, n))
		for name := range store.names() { // the clone is deleted
			if o, _ := format.ParseName(name); o.Volume == clone {
				_ = store.Delete(ctx, name)
			}
		}
		if err := v.HoldSnapshot(ctx, a, clone, false); err != nil {
			t.Fatal(err)
		}
		remove(t, v, a)
		discard(v)
		if now := store.size(); now > empty+1<<20 {
			t.Errorf("%d bytes are stored for an empty disk, and %d were before", now, empty)
		}
		kill(v)
	})
}
