package volume

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testseed"
)

// tightDisk is a full volume of 700 MiB on a scale of 1 to 32, and so are the rates.
type tightDisk struct {
	*disk
	v      *Volume
	store  *measured
	tight  atomic.Bool
	random *rand.Rand
}

const (
	tightScale  = 32
	tightBlocks = 700 << 20 / block / tightScale
)

// measured is a store that notes its largest size, and all that it was sent.
type measured struct {
	*memory
	peak, written atomic.Int64
	takes         atomic.Int64 // for each object
}

func (s *measured) Put(ctx context.Context, name string, b []byte) error {
	time.Sleep(time.Duration(s.takes.Load()))
	err := s.memory.Put(ctx, name, b)
	s.written.Add(int64(len(b)))
	s.peak.Store(max(s.peak.Load(), int64(s.size())))
	return err
}

func newTightDisk(t *testing.T, seed uint64, edit func(*Options)) *tightDisk {
	d := &tightDisk{store: &measured{}, random: rand.New(rand.NewPCG(seed, 0))}
	d.disk, d.store.memory = newSpace(t, tightBlocks*block, func(o *Options) {
		o.Store, o.Tight = d.store, d.tight.Load
		o.SegmentBlocks, o.CollectRate = 2048/tightScale, 32<<20/tightScale
		edit(o)
	})
	d.v = d.open()
	t.Cleanup(func() { kill(d.v) })
	const piece = 32 * block // a longer record would make a segment too large to be merged
	for off := uint64(0); off < tightBlocks*block; off += piece {
		d.write(d.v, 1, off, piece)
	}
	time.Sleep(time.Minute)
	d.store.written.Store(0)
	return d
}

// overwrite writes so many random blocks, at 3 MiB/s.
func (d *tightDisk) overwrite(blocks int) {
	for range blocks {
		d.write(d.v, 2, d.random.Uint64N(tightBlocks)*block, block)
		time.Sleep(time.Second * block * tightScale / (3 << 20))
	}
}

func timesData(bytes int64) float64 { return float64(bytes) / (tightBlocks * block) }

func (d *tightDisk) size() float64 { return timesData(int64(d.store.size())) }

// In a tight store, garbage gives way to data. A roomy store saves the writes.
func TestCollectionFollowsTheFill(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	for _, c := range []struct {
		tight               bool
		peak, rest, written float64 // the most, in times the data
	}{{true, 1.3, 1.15, 4.5}, {false, 2, 1.43, 2.2}} {
		synctest.Test(t, func(t *testing.T) {
			d := newTightDisk(t, seed, func(*Options) {})
			d.tight.Store(c.tight)
			d.overwrite(tightBlocks)
			written := timesData(d.store.written.Load())
			time.Sleep(45 * time.Second)
			peak, rest := timesData(d.store.peak.Load()), d.size()
			t.Logf("tight %v: %.2f at the peak, %.2f at rest, %.2f written, and %.2f with the rest",
				c.tight, peak, rest, written, timesData(d.store.written.Load()))
			if peak > c.peak || rest > c.rest || written > c.written {
				t.Errorf("want at most %+v", c)
			}
		})
	}
}

// Other volumes fill the disk while this one rests.
func TestRestingVolumeNoticesATightStore(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	synctest.Test(t, func(t *testing.T) {
		d := newTightDisk(t, seed, func(*Options) {})
		d.overwrite(tightBlocks / 4)
		time.Sleep(time.Hour)
		before, s := d.size(), d.v.Stats()
		if garbage := timesData(int64(s.Garbage)); before < 1.2 || garbage < 0.15 || s.Freeing > 0 || s.Tight {
			t.Fatalf("the roomy store has %.2f times the data, and %.2f as garbage: %+v", before, garbage, s)
		}

		d.tight.Store(true)
		time.Sleep(2 * time.Minute)
		s = d.v.Stats()
		if peak := timesData(d.store.peak.Load()); d.size() > 1.15 || peak > before+0.1 || s.Garbage > 0 || !s.Tight {
			t.Errorf("the tight store has %.2f times the data, and had %.2f: %+v", d.size(), peak, s)
		}
		time.Sleep(time.Hour)
		if after := d.v.Stats().Checkpoint; after != s.Checkpoint {
			t.Errorf("without garbage, checkpoint %s became %s", s.Checkpoint, after)
		}
	})
}

// An agent opens an idle volume until it reports no garbage, so one call must get there.
func TestTidyLeavesNoGarbageInATightStore(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	synctest.Test(t, func(t *testing.T) {
		d := newTightDisk(t, seed, func(*Options) {})
		d.overwrite(tightBlocks / 4)
		d.must(d.v.Close(t.Context()))
		d.tight.Store(true)
		d.v = d.open()
		d.must(d.v.Tidy(t.Context(), func(context.Context) error { return nil }))
		if s := d.v.Stats(); s.Garbage > 0 || d.size() > 1.15 {
			t.Errorf("the store has %.2f times the data: %+v", d.size(), s)
		}
	})
}

// The collection of a resting volume pauses as its disks say, frees space on the way, and lets no caller wait.
func TestRestingVolumeTakesTurns(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	synctest.Test(t, func(t *testing.T) {
		var turns atomic.Int64
		d := newTightDisk(t, seed, func(o *Options) {
			o.Turn = func(context.Context, time.Duration) time.Duration {
				turns.Add(1)
				return 20 * time.Second
			}
		})
		d.overwrite(tightBlocks / 2)
		if n := turns.Load(); n > 0 {
			t.Fatalf("a volume that is being written has taken %d turns", n)
		}

		d.store.takes.Store(int64(time.Second))
		before := d.size()
		time.Sleep(3 * time.Minute)
		if s := d.v.Stats(); turns.Load() < 5 || turns.Load() > 10 || d.size() >= before || s.Freeing == 0 {
			t.Fatalf("%d turns have led from %.2f to %.2f times the data, and %d bytes are left",
				turns.Load(), before, d.size(), s.Freeing)
		}

		for n := turns.Load(); turns.Load() == n; {
			time.Sleep(time.Second)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second) // virtual time, and less than the pause
		defer cancel()
		take(t, d.v, "s")
		d.must(d.v.StoreSnapshots(ctx))
	})
}

// Servers take what is stored and no garbage for data, and raise alarms by it. So at no moment of a collection may the
// blocks that it has copied count twice.
func TestCollectionDoesNotCountAsData(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	synctest.Test(t, func(t *testing.T) {
		d := newTightDisk(t, seed, func(*Options) {})
		d.tight.Store(true)
		d.store.takes.Store(int64(100 * time.Millisecond))
		most := 0.0
		for range tightBlocks / 8 {
			d.overwrite(4)
			s := d.v.Stats()
			most = max(most, timesData(int64(s.Stored)-int64(s.Garbage)))
		}
		t.Logf("at most %.3f times the data", most)
		if most > 1.14 {
			t.Error("that is more than a collection leaves")
		}
	})
}
