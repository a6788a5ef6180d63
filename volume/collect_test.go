package volume

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
)

// The store of a guest that overwrites its disk without a pause stays small, also when each checkpoint has more segments than one step
// of a collection.
func TestBusyGuest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const segment, n = 4, 32 << 20
		d, store := newSpace(t, n, func(o *Options) { o.SegmentBlocks = segment })
		v := d.open()
		for round := range byte(5) {
			for at := uint64(0); at < n; at += segment * block {
				d.write(v, round+1, at, segment*block)
				time.Sleep(20 * time.Millisecond)
			}
		}
		if size := store.size(); size > 2*n {
			t.Errorf("the store has %d bytes for a disk of %d", size, n)
		}
		kill(v)
	})
}

// stuck is a store that does not give one object, with an error that is no loss, as S3 does for an archived one.
type stuck struct {
	*memory
	name atomic.Pointer[string]
}

func (s *stuck) check(name string) error {
	if p := s.name.Load(); p != nil && *p == name {
		return errors.New("the operation is not valid for the object's storage class")
	}
	return nil
}

func (s *stuck) Get(ctx context.Context, name string, off int64, p []byte) error {
	if err := s.check(name); err != nil {
		return err
	}
	return s.memory.Get(ctx, name, off, p)
}

func (s *stuck) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	if err := s.check(name); err != nil {
		return nil, err
	}
	return s.memory.Tail(ctx, name, most)
}

// An object that the store does not give is left out when space is freed. Writes go on.
func TestObjectThatIsNotGiven(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &stuck{}
		d, store := newSpace(t, 32<<20, func(o *Options) { o.SegmentBlocks, o.CheckpointSegments, o.Store = 4, 16, s })
		s.memory = store
		v := d.open()
		d.write(v, 1, 0, 4<<20)
		time.Sleep(time.Minute)
		for name := range store.names() {
			if strings.Contains(name, "/s/") {
				s.name.Store(&name)
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel()
		for round := range 200 {
			if err := v.Write(ctx, fill(byte(round+2), 1<<20), uint64(round%4)<<20); err != nil {
				t.Fatalf("write %d: %v", round, err)
			}
			time.Sleep(time.Second)
		}
		kill(v)
	})
}

// A lost page of the map, to whose part of the disk nobody writes, does not keep the rest from being freed, and a resting volume from resting.
func TestFreeWithLostPages(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const blocks = 8 << 10
		d, store := newSpace(t, blocks*block, func(o *Options) { o.SegmentBlocks = 64 })
		rng := rand.New(rand.NewPCG(1, 1))
		v := d.open()
		random := func(places, times int) {
			for _, at := range rng.Perm(places)[:times] {
				d.write(v, 1, uint64(at)*block, block)
				time.Sleep(time.Millisecond)
			}
		}
		random(blocks, blocks) // each segment has blocks of the whole disk
		time.Sleep(5 * time.Minute)
		old := store.names()
		random(blocks/2, blocks/8) // the pages of the first half are written anew
		time.Sleep(5 * time.Minute)
		kill(v)
		lost := 0
		for name := range store.names() {
			if old[name] && strings.Contains(name, "/p/") {
				lost++
				if err := store.Delete(t.Context(), name); err != nil {
					t.Fatal(err)
				}
			}
		}
		if lost == 0 {
			t.Fatal("no page was lost")
		}
		v = d.open()
		for range 8 {
			random(blocks/2, blocks/2)
			time.Sleep(5 * time.Minute)
		}
		if size := store.size(); size > 2*blocks*block {
			t.Errorf("the store has %d bytes for a disk of %d", size, blocks*block)
		}
		before := v.Stats().Checkpoint
		time.Sleep(time.Hour)
		if after := v.Stats().Checkpoint; after != before {
			t.Errorf("without a request, checkpoint %s became %s", before, after)
		}
		kill(v)
	})
}

// slowList takes long to list the store.
type slowList struct{ *memory }

func (s *slowList) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	time.Sleep(30 * time.Second)
	return s.memory.List(ctx, prefix, visit)
}

// A checkpoint may be reported before the gateway knows what the one before has left.
func TestReportBeforeSweep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		slow := &slowList{}
		d, store := newSpace(t, 64<<20, func(o *Options) { o.Reports, o.Store = true, slow })
		slow.memory = store
		v := d.open()
		for round := range byte(3) {
			d.write(v, round+1, 0, n)
		}
		time.Sleep(5 * time.Minute)
		kill(v) // nothing was reported
		v = d.open()
		time.Sleep(10 * time.Second)
		v.Reported(v.Stats().Checkpoint)
		time.Sleep(time.Minute)
		if size := store.size(); size > n*11/10 {
			t.Errorf("the store has %d bytes for %d", size, n)
		}
		kill(v)
	})
}

// A guest that overwrites its disk in a store with little more room waits at times, and never for good.
func TestFullStoreAtRandom(t *testing.T) {
	skipShort(t)
	seed := testseed.New(t)
	for round := range uint64(2) {
		synctest.Test(t, func(t *testing.T) {
			const n, segment = 16 << 20, 256
			rng := rand.New(rand.NewPCG(seed, round))
			small := newLimited(n*3/2 + rng.IntN(2*n))
			d, store := newSpace(t, n, func(o *Options) { o.Store, o.SegmentBlocks = small, segment })
			small.memory = store
			v := d.open()
			for range 2000 {
				blocks := 1 + rng.IntN(64)
				at, begun := rng.IntN(n/block-blocks), time.Now()
				for {
					err := v.Write(t.Context(), fill(1, blocks*block), uint64(at)*block)
					if err == nil {
						break
					}
					if !errors.Is(err, ErrFull) || time.Since(begun) > time.Hour {
						t.Fatalf("a store of %d bytes for a disk of %d: %v after %v; %d segments, %d merged objects", small.most.Load(), n, err, time.Since(begun),
							store.count(format.KindSegment), store.count(format.KindMerged))
					}
				}
				time.Sleep(time.Duration(rng.IntN(20)) * time.Millisecond)
			}
			kill(v)
		})
	}
}

// shared is a store in a large file system that others use, too.
type shared struct{ *limited }

func (s shared) Room() (left, size uint64, err error) {
	left, _, err = s.limited.Room()
	return left, 100 << 30, err
}

// vague is a file system that does not know how much room it has.
type vague struct{ *memory }

func (vague) Room() (left, size uint64, err error) { return 0, 0, nil }

func TestRoomIsUnknown(t *testing.T) {
	t.Parallel()
	d, store := newTrueDisk(t, 64<<20, 0)
	edit := d.edit
	d.edit = func(o *Options) { edit(o); o.Store = vague{store} }
	v := d.open()
	d.write(v, 1, 0, 20<<20)
	if err := v.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if store.size() < 20<<20 {
		t.Errorf("the store has %d bytes", store.size())
	}
}

// When others have left too little room to merge objects, checkpoints that free nothing must not fill the log with their heads: then it could
// never be trimmed again.
func TestFullStoreForHours(t *testing.T) {
	skipShort(t)
	for _, rests := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const blocks = 8 << 10
			small := newLimited(1 << 30)
			d, store := newSpace(t, blocks*block, func(o *Options) { o.Store = shared{small} })
			small.memory = store
			v := d.open()
			rng := rand.New(rand.NewPCG(1, 1))
			for range 2 * blocks {
				d.write(v, 1, rng.Uint64N(blocks)*block, block)
			}
			time.Sleep(time.Minute)
			small.most.Store(int64(store.size() + 20<<20))
			if rests {
				for at := uint64(0); at < blocks; at += 32 {
					if err := v.Discard(t.Context(), at*block, 16*block); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(10 * time.Minute)
			}
			var err error
			for err == nil {
				err = v.Write(t.Context(), fill(2, 64*block), rng.Uint64N(blocks-64)*block)
			}
			if !errors.Is(err, ErrFull) {
				t.Error(err)
			}
			time.Sleep(12 * time.Hour)
			if free := d.log.Free(); v.Err() != nil || free < headReserve/2 {
				t.Errorf("half a day later: %v, the log has room for %d bytes", v.Err(), free)
			}
			small.most.Store(1 << 30)
			time.Sleep(time.Minute)
			d.write(v, 3, 0, block)
			kill(v)
		})
	}
}
