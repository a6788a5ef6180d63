package volume

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
)

func remove(t *testing.T, v *Volume, ids ...format.ID) {
	t.Helper()
	for _, id := range ids {
		if err := v.DeleteSnapshot(context.Background(), id); err != nil {
			t.Fatal(err)
		}
	}
}

// loseMap deletes both copies of a snapshot's checkpoint. The volume is closed.
func loseMap(t *testing.T, v *Volume, store *memory, id format.ID) {
	t.Helper()
	for _, s := range v.state.layout.Snapshots() {
		for _, kind := range lookup.Kinds {
			if s.ID == id && store.Delete(context.Background(), format.Name{Volume: v.opts.ID, Kind: kind, Number: s.Checkpoint}.String()) != nil {
				t.Fatal("the map can't be lost")
			}
		}
	}
}

// slow is a store in which each PUT takes a while.
type slow struct{ *memory }

func (s slow) Put(ctx context.Context, name string, b []byte) error {
	time.Sleep(200 * time.Millisecond)
	return s.memory.Put(ctx, name, b)
}

// Snapshots that come and go without a pause leave nothing behind.
func TestSnapshotsInTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var store *memory
		d, m := newSpace(t, 64<<20, func(o *Options) { o.Store = slow{store} })
		store = m
		v := d.open()
		var ids []format.ID
		for i := range 200 {
			d.write(v, byte(i), uint64(i%64)<<20, 256<<10)
			if ids = append(ids, take(t, v, fmt.Sprint(i))); len(ids) > 10 {
				remove(t, v, ids[0])
				ids = ids[1:]
			}
		}
		if known := len(v.state.top().Snapshots); known > 100 {
			t.Errorf("the checkpoint knows %d snapshots, and there are %d", known, len(ids))
		}
		kill(v)
	})
}

// An ID can be used again after its snapshot was deleted.
func TestSnapshotIDAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, _ := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, 1<<20)
		remove(t, v, take(t, v, "a"))
		take(t, v, "a")
		time.Sleep(time.Minute)
		if names(v) != "a" {
			t.Errorf("snapshots %q", names(v))
		}
		kill(v)
	})
}

// A snapshot whose caller has gone is taken when the log commits it.
func TestSnapshotWithoutCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, _ := newSpace(t, 64<<20, func(*Options) {})
		late, first := &lateLog{ringLog: d.log}, d.edit
		d.edit = func(o *Options) {
			first(o)
			o.Log = late
		}
		v := d.open()
		d.write(v, 1, 0, 1<<20)
		time.Sleep(time.Minute)
		late.from, late.release = d.log.Tail(), make(chan struct{})
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if _, err := v.TakeSnapshot(ctx, format.ID{1}, "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without an ack quorum: %v", err)
		}
		close(late.release)
		time.Sleep(time.Minute)
		if names(v) != "a" {
			t.Errorf("snapshots %q", names(v))
		}
		kill(v)
	})
}

// While the store is away, a snapshot can be deleted though another can't be taken.
func TestDeleteBesideWaitingSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, memory := newSpace(t, 64<<20, func(*Options) {})
		away, first := &faulty{Store: memory}, d.edit
		d.edit = func(o *Options) {
			first(o)
			o.Store = away
		}
		v := d.open()
		away.fail(errors.New("the store is away"))
		var last format.ID
		for i := range maxTaken {
			last = take(t, v, fmt.Sprint(i))
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel()
		taking := make(chan error)
		go func() {
			_, err := v.TakeSnapshot(ctx, format.ID{99}, "late")
			taking <- err
		}()
		time.Sleep(time.Second)
		begun := time.Now()
		remove(t, v, last)
		if took := time.Since(begun); took > time.Minute {
			t.Errorf("it took %v", took)
		}
		cancel()
		if err := <-taking; !errors.Is(err, context.Canceled) {
			t.Errorf("the other one: %v", err)
		}
		kill(v)
	})
}

// The space of deleted snapshots comes back though the map of one of them is lost.
func TestDeletedSnapshotsWithLostMap(t *testing.T) {
	skipShort(t)
	for lost := range 3 {
		synctest.Test(t, func(t *testing.T) {
			const n = 20 << 20
			d, store := newSpace(t, 64<<20, func(*Options) {})
			v := d.open()
			var ids []format.ID
			for i := range byte(3) {
				d.write(v, i+1, uint64(i)*n/4, n)
				ids = append(ids, take(t, v, fmt.Sprint(i)))
			}
			d.write(v, 4, 0, 2*n)
			time.Sleep(5 * time.Minute)
			kill(v)
			loseMap(t, v, store, ids[lost])
			v = d.open()
			remove(t, v, ids...)
			for range 3 {
				d.write(v, 4, 0, n)
				time.Sleep(2 * time.Hour) // objects that can't be collected are tried again after one
			}
			if size := store.size(); size > 2*n*11/10 || v.Stats().Used != 2*n {
				t.Errorf("map %d is lost: %d bytes are stored for a disk of %d; it says that it holds %d", lost, size, 2*n, v.Stats().Used)
			}
			kill(v)
		})
	}
}

// Where the maps of both snapshots are lost, it is not known that nothing has changed.
func TestChangesInLostPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, 4<<20)
		take(t, v, "a")
		d.write(v, 2, 0, 4<<20)
		take(t, v, "b")
		openSnapshot(t, v, "b").Close()
		time.Sleep(5 * time.Minute)
		kill(v)
		for name := range store.names() {
			if strings.Contains(name, "/p/") {
				_ = store.Delete(context.Background(), name)
			}
		}
		v = d.open()
		if got := changes(t, v, "b", "a", 0, 4<<20); got != "c4194304 " {
			t.Errorf("changes %s", got)
		}
		kill(v)
	})
}

// After a second rollback, the snapshot of the first one can go.
func TestRollbackTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		a := take(t, v, "a")
		d.write(v, 2, 0, n)
		b := take(t, v, "b")
		for _, id := range []format.ID{a, b} {
			if err := v.Rollback(context.Background(), id); err != nil {
				t.Fatal(err)
			}
			kill(v)
			v = d.open()
		}
		for _, s := range v.Snapshots() {
			if s.Name == "b" && s.Alone > 0 {
				t.Errorf("only b has %d bytes, and the disk has them, too", s.Alone)
			}
		}
		remove(t, v, a)
		time.Sleep(5 * time.Minute)
		d.want(v, 0, fill(2, n))
		if size := store.size(); size > n*11/10 || v.Stats().Freeing > 0 {
			t.Errorf("%d bytes are stored; %+v", size, v.Stats())
		}
		kill(v)
	})
}

// silent is a full store that does not answer reads at times.
type silent struct {
	*limited
	away atomic.Bool
}

func (s *silent) Get(ctx context.Context, name string, off int64, p []byte) error {
	if s.away.Load() {
		return errors.New("no answer")
	}
	return s.limited.Get(ctx, name, off, p)
}

// A snapshot that is deleted in a full store gives its space back, also if the store did not answer for a while.
func TestDeleteInFullStoreThatIsAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 40 << 20
		s := &silent{limited: newLimited(5 * n / 2)}
		d, store := newSpace(t, 64<<20, func(o *Options) { o.Store = s })
		s.memory = store
		v := d.open()
		d.write(v, 1, 0, n)
		id := take(t, v, "a")
		var err error
		for i := 0; err == nil && i < 100; i++ {
			err = v.Write(context.Background(), fill(byte(2+i%2), n/4), uint64(i%4)*n/4)
		}
		kill(v)
		v = d.open()
		s.away.Store(true)
		remove(t, v, id)
		time.Sleep(10 * time.Minute)
		s.away.Store(false)
		time.Sleep(time.Hour)
		d.write(v, 9, 0, n)
		kill(v)
	})
}

// A thousand snapshots are taken and deleted while gateways are killed. Nothing of them is left.
func TestSnapshotsBetweenCrashes(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	synctest.Test(t, func(t *testing.T) {
		const n, blocks = 1 << 20, 8
		ctx := context.Background()
		r := rand.New(rand.NewPCG(seed, 0))
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		time.Sleep(5 * time.Minute)
		before, size := len(store.names()), store.size()
		var kept []format.ID
		for i := range 1000 {
			id := format.ID{byte(i), byte(i >> 8), 1}
			if _, err := v.TakeSnapshot(ctx, id, fmt.Sprintf("s%d", i)); err != nil {
				t.Fatal(err)
			}
			kept = append(kept, id)
			d.write(v, byte(i), uint64(i%blocks)*block, block)
			for len(kept) > r.IntN(20) {
				at := r.IntN(len(kept))
				remove(t, v, kept[at])
				kept = slices.Delete(kept, at, at+1)
			}
			time.Sleep(time.Duration(r.IntN(2000)) * time.Millisecond)
			if r.IntN(20) == 0 {
				kill(v)
				v = d.open()
			}
		}
		remove(t, v, kept...)
		time.Sleep(10 * time.Minute)
		if now, bytes := len(store.names()), store.size(); now > before+2*blocks+4 || bytes > size*12/10 { // a segment for each block, and the checkpoint with its map
			t.Errorf("%d objects of %d bytes are stored, and %d of %d were before", now, bytes, before, size)
		}
		kill(v)
	})
}
