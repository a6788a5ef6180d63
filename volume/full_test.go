package volume

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const fullDisk = 256 << 20

// inSmallStore returns a disk whose store has 100 MiB.
func inSmallStore(t *testing.T) (*disk, *limited) {
	t.Helper()
	small := newLimited(100 << 20)
	d, store := newSpace(t, fullDisk, func(o *Options) { o.Store = small })
	small.memory = store
	return d, small
}

// fillUp writes from an offset on until store and log have no room for a block, and returns where that has ended.
func (d *disk) fillUp(v *Volume, b byte, off uint64) uint64 {
	d.t.Helper()
	for _, n := range []int{1 << 20, 64 << 10, block} {
		var err error
		for err == nil {
			if err = v.Write(d.t.Context(), fill(b, n), off); err == nil {
				off += uint64(n)
			}
		}
		if !errors.Is(err, ErrFull) {
			d.t.Fatalf("at %d: %v", off, err)
		}
	}
	return off
}

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Trims make room when store and log are full, in pieces as fstrim sends them, and whether the store or the log has the trimmed blocks.
func TestTrimInAFullStore(t *testing.T) {
	skipShort(t)
	for name, c := range map[string]struct {
		from, piece uint64
		crash       bool
	}{
		"all at once":     {0, fullDisk, false},
		"in small pieces": {0, 16 << 10, false},
		"the newest":      {32 << 20, 1 << 20, false},
		"and a crash":     {8 << 20, 1 << 20, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, store := inSmallStore(t)
				v := d.open()
				defer func() { kill(v) }()
				end := d.fillUp(v, 1, 0)
				for at := c.from; at < end; at += c.piece {
					if err := v.Discard(t.Context(), at, min(c.piece, fullDisk-at)); err != nil {
						t.Fatalf("the trim at %d: %v", at, err)
					}
				}
				for i := 0; c.crash && i < 4; i++ {
					time.Sleep(1500 * time.Millisecond)
					kill(v)
					v = d.open()
				}
				d.write(v, 2, end, 16<<20)
				time.Sleep(5 * time.Minute)
				d.want(v, 0, append(append(fill(1, int(c.from)), make([]byte, end-c.from)...), fill(2, 16<<20)...))
				if s := v.Stats(); s.Unstored > 0 || store.size() > int(c.from)+24<<20 {
					t.Errorf("the store has %d bytes, and lacks %d", store.size(), s.Unstored)
				}
			})
		})
	}
}

// A snapshot that waits in the log keeps the blocks that are trimmed after it.
func TestTrimAfterAnUnstoredSnapshot(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 90 << 20
		d, store := inSmallStore(t)
		v := d.open()
		defer kill(v)
		d.write(v, 1, 0, n)
		take(t, v, "a")
		if err := v.Discard(t.Context(), 0, fullDisk); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		store.most.Store(1 << 30)
		time.Sleep(time.Minute)
		wantPast(t, v, "a", 0, fill(1, n))
	})
}

// While garbage can be collected, the store alone has the disk as it was at one moment: no trim overtakes a write.
func TestTrimWaitsWhileSpaceIsFreed(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		d, _ := inSmallStore(t)
		edit := d.edit
		d.edit = func(o *Options) { edit(o); o.Reports = true }
		v := d.open()
		defer kill(v)
		d.write(v, 1, 0, 16<<20)
		for range 5 {
			d.write(v, 2, 16<<20, 16<<20)
		}
		if err := v.Discard(t.Context(), 0, 16<<20); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // the garbage waits for a report
		if v.Stats().Unstored == 0 || v.top().Pages[0] == format.Hole {
			t.Errorf("%+v, and the map begins with %v", v.Stats(), v.top().Pages[0])
		}
	})
}

// A rollback needs no room for the writes that it undoes.
func TestRollbackInAFullStore(t *testing.T) {
	skipShort(t)
	for name, kept := range map[string]int{"a small snapshot": 16 << 20, "a snapshot that fills the store": 72 << 20} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, store := inSmallStore(t)
				v := d.open()
				defer func() { kill(v) }()
				d.write(v, 1, 0, kept)
				id := take(t, v, "a")
				d.fillUp(v, 2, 0)
				kill(v)
				v = d.open()
				if err := v.Rollback(within(t, time.Minute), id); err != nil {
					t.Fatal(err)
				}
				if err := v.Tidy(within(t, time.Minute), func(context.Context) error { return nil }); err != nil {
					t.Fatal(err)
				}
				if size := store.size(); size > kept+1<<20 {
					t.Errorf("the store has %d bytes for %d", size, kept)
				}
				kill(v)
				v = d.open()
				d.want(v, 0, append(fill(1, kept), make([]byte, fullDisk-kept)...))
				d.write(v, 3, 0, 1<<20)
				time.Sleep(time.Minute)
				d.want(v, 0, append(fill(3, 1<<20), fill(1, block)...))
			})
		})
	}
}

// Segments that the rollback has given up are no part of the disk after a recovery from the store alone, even if they could not be deleted.
func TestRollbackLeavesNoSegmentToFollow(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		late := &lateSegment{}
		d, store := newSpace(t, fullDisk, func(o *Options) { o.Store, o.Reports = late, true })
		late.memory = store
		v := d.open()
		defer kill(v)
		d.write(v, 1, 0, 4<<20)
		id := take(t, v, "a")
		time.Sleep(time.Minute)
		late.number.Store(2)
		d.write(v, 2, 0, 32<<20)
		time.Sleep(100 * time.Millisecond)
		if err := v.Rollback(within(t, time.Minute), id); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		kill(v)
		d.log = newRingLog(64 << 20)
		r, err := FindRecovery(t.Context(), d.options(), "")
		if err != nil || r.Segments > 0 || store.count(format.KindSegment) < 3 {
			t.Errorf("%+v, %v; the store has %d segments", r, err, store.count(format.KindSegment))
		}
	})
}

// A rollback keeps all snapshots. If one of them does not fit into the store, the error names it, and nothing is lost.
func TestRollbackBehindAnUnstoredSnapshot(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		d, _ := inSmallStore(t)
		v := d.open()
		defer func() { kill(v) }()
		d.write(v, 1, 0, 16<<20)
		a := take(t, v, "a")
		d.write(v, 2, 0, 80<<20)
		b := take(t, v, "nightly")
		if err := v.Rollback(within(t, 2*time.Minute), a); !errors.Is(err, ErrFull) || !strings.Contains(err.Error(), "nightly") {
			t.Fatal(err)
		}
		kill(v)
		v = d.open()
		d.want(v, 0, fill(2, 80<<20))
		if err := errors.Join(v.DeleteSnapshot(t.Context(), b), v.Rollback(within(t, time.Minute), a)); err != nil {
			t.Fatal(err)
		}
		kill(v)
		v = d.open()
		d.want(v, 0, append(fill(1, 16<<20), make([]byte, 64<<20)...))
		if all := names(v); all != "a" {
			t.Errorf("snapshots: %s", all)
		}
	})
}

// Without room for a checkpoint, a rollback and a shrink end with an error, and the disk keeps the writes that only the log has.
func TestNoRoomForACheckpoint(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		d, store := inSmallStore(t)
		v := d.open()
		defer func() { kill(v) }()
		d.write(v, 1, 0, 16<<20)
		id := take(t, v, "a")
		time.Sleep(time.Minute)
		store.most.Store(0)
		d.write(v, 2, 0, 16<<20)
		for _, change := range []func(context.Context) error{
			func(ctx context.Context) error { return v.Rollback(ctx, id) },
			func(ctx context.Context) error { return v.Resize(ctx, fullDisk/2) },
		} {
			if err := change(within(t, 2*time.Minute)); !errors.Is(err, ErrFull) {
				t.Fatal(err)
			}
			kill(v)
			v = d.open()
			d.want(v, 0, fill(2, 16<<20))
		}
	})
}

// A shrink frees what lies beyond the new end, also in a full store.
func TestShrinkInAFullStore(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		d, _ := inSmallStore(t)
		v := d.open()
		defer func() { kill(v) }()
		d.fillUp(v, 1, 0)
		if err := v.Resize(within(t, 2*time.Minute), 16<<20); err != nil {
			t.Fatal(err)
		}
		kill(v)
		v = d.open()
		d.want(v, 0, fill(1, 16<<20))
	})
}

// lateSegment is a store that does not take the segment with one number.
type lateSegment struct {
	*memory
	number atomic.Uint64
}

func (l *lateSegment) Put(ctx context.Context, name string, b []byte) error {
	if n, _ := format.ParseName(name); n.Kind == format.KindSegment && n.Number.Number == l.number.Load() {
		time.Sleep(time.Second) // the next ones overtake it
		return errors.New("not now")
	}
	return l.memory.Put(ctx, name, b)
}

// The last writes of a command need the room of objects that may go only after a report.
func TestTidyInAFullStore(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		d, store := inSmallStore(t)
		edit := d.edit
		d.edit = func(o *Options) { edit(o); o.Reports = true }
		v := d.open()
		defer kill(v)
		for round := range byte(3) {
			d.write(v, round+1, 0, 32<<20)
		}
		err := v.Tidy(within(t, time.Minute), func(context.Context) error {
			v.Reported(v.Stats().Checkpoint)
			return nil
		})
		if err != nil || store.size() > 33<<20 {
			t.Errorf("%v; the store has %d bytes", err, store.size())
		}
	})
}

// The first checkpoint of a large disk is stored before the volume has a layout. If the store is
// full then, the open waits for room.
func TestFirstOpenInAFullStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := &fullForNow{}
		store.full.Store(true)
		d, inner := newSpace(t, 2<<40, func(o *Options) { o.Store = store })
		store.memory = inner
		time.AfterFunc(time.Minute, func() { store.full.Store(false) })
		v := d.open()
		defer kill(v)
		if store.full.Load() {
			t.Fatal("the volume was opened without storing anything: the test needs a larger disk")
		}
		d.write(v, 1, 0, block)
	})
}

// fullForNow is a store that refuses all objects while it is full.
type fullForNow struct {
	*memory
	full atomic.Bool
}

func (r *fullForNow) Put(ctx context.Context, name string, b []byte) error {
	if r.full.Load() {
		return objects.ErrFull
	}
	return r.memory.Put(ctx, name, b)
}
