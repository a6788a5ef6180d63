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
	"github.com/gravenio/graven/volume/objects"
)

// size is what the store holds, in bytes.
func (m *memory) size() (sum int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range m.objects {
		sum += len(b)
	}
	return sum
}

// names are those of all objects.
func (m *memory) names() map[string]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[string]bool{}
	for name := range m.objects {
		all[name] = true
	}
	return all
}

// newSpace returns a disk with a store in memory, and the usual times.
func newSpace(t *testing.T, size uint64, edit func(*Options)) (*disk, *memory) {
	t.Helper()
	d, store := newTrueDisk(t, size, 0)
	first := d.edit
	d.edit = func(o *Options) {
		first(o)
		o.PackAfter = 0
		edit(o)
	}
	return d, store
}

// Space that was overwritten or trimmed comes back when the guest rests, and then nobody asks the store for anything.
func TestSpaceComesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		for round := range byte(10) {
			d.write(v, round+1, 0, n)
		}
		time.Sleep(5 * time.Minute)
		if size := store.size(); size > n*11/10 {
			t.Errorf("%d bytes are stored for a disk that holds %d", size, n)
		}
		if s := v.Stats(); s.Used != n || int(s.Stored) > n*11/10 || s.Freeing > 0 {
			t.Errorf("the volume says %+v", s)
		}
		d.want(v, 0, fill(10, n))
		if err := v.Discard(context.Background(), 0, 64<<20); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		if size := store.size(); size > 64<<10 {
			t.Errorf("%d bytes are stored for an empty disk", size)
		}
		kill(v)
		v = d.open()
		d.want(v, 0, make([]byte, n))
		kill(v)
	})
}

// Random writes leave objects that hold a part each. These are merged, and the blocks are read from there, also by the next gateway.
func TestMergedObjects(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const blocks = 8 << 10
		d, store := newSpace(t, blocks*block, func(*Options) {})
		seed := testseed.New(t)
		rng, disk := rand.New(rand.NewPCG(seed, 0)), make([]byte, blocks)
		v := d.open()
		for round := range 12 {
			for range blocks / 4 {
				at := rng.Uint64N(blocks)
				disk[at] = byte(rng.IntN(250) + 1)
				d.write(v, disk[at], at*block, block)
			}
			time.Sleep(time.Duration(rng.IntN(60)) * time.Second)
			if round == 6 {
				kill(v)
				v = d.open()
			}
		}
		time.Sleep(10 * time.Minute)
		if store.count(format.KindMerged) == 0 {
			t.Error("no object is merged")
		}
		if most := len(strings.ReplaceAll(string(disk), "\x00", "")) * block * 16 / 10; store.size() > most {
			t.Errorf("%d bytes are stored, want up to %d", store.size(), most)
		}
		for range 2 {
			for at, value := range disk {
				d.want(v, uint64(at)*block, fill(value, block))
			}
			kill(v)
			v = d.open()
		}
		kill(v)
	})
}

// What an older checkpoint needs stays until a newer one is on record. The next gateway deletes what the last one has left.
func TestWaitsForTheReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		d, store := newSpace(t, 64<<20, func(o *Options) { o.Reports = true })
		v := d.open()
		for round := range byte(3) {
			d.write(v, round+1, 0, n)
		}
		time.Sleep(5 * time.Minute)
		s := v.Stats()
		if store.size() < 3*n || s.Freeing < 2*n || s.Checkpoint == "" {
			t.Errorf("without a report: %d bytes are stored, and %+v", store.size(), s)
		}
		v.Reported("another")
		synctest.Wait()
		if store.size() < 3*n {
			t.Errorf("after the report of another checkpoint: %d bytes are stored", store.size())
		}
		kill(v)
		v = d.open()
		synctest.Wait()
		if store.size() < 3*n {
			t.Errorf("the next gateway has deleted before its report: %d bytes are stored", store.size())
		}
		v.Reported(v.Stats().Checkpoint)
		synctest.Wait()
		if size := store.size(); size > n*11/10 {
			t.Errorf("after the report: %d bytes are stored", size)
		}
		d.want(v, 0, fill(3, n))
		kill(v)
	})
}

// limited is a store with room for some bytes.
type limited struct {
	*memory
	most atomic.Int64
}

func newLimited(most int) *limited {
	l := &limited{}
	l.most.Store(int64(most))
	return l
}

// Room implements objects.Roomy.
func (l *limited) Room() (left, size uint64, err error) {
	most := int(l.most.Load())
	return uint64(max(0, most-l.size())), uint64(most), nil
}

func (l *limited) Put(ctx context.Context, name string, b []byte) error {
	if l.size()+len(b) > int(l.most.Load()) {
		return objects.ErrFull
	}
	return l.memory.Put(ctx, name, b)
}

// A full store has room again when the guest overwrites what it has.
func TestFullStoreIsFreed(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		small := newLimited(5 * n)
		d, store := newSpace(t, 64<<20, func(o *Options) { o.Store = small })
		small.memory = store
		v := d.open()
		for round := range byte(20) {
			d.write(v, round+1, 0, n)
		}
		d.want(v, 0, fill(20, n))
		if err := v.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// A merged object that was another one's content for a while is read again when it is whole.
func TestMergedObjectIsPutBack(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 16 << 20
		d, store := newSpace(t, 64<<20, func(o *Options) { o.AbsentAfter = time.Nanosecond })
		v := d.open()
		d.write(v, 1, 0, n)
		for at := uint64(0); at < n; at += 2 * block {
			d.write(v, 2, at, block)
		}
		time.Sleep(5 * time.Minute)
		var merged, other string
		for name := range store.names() {
			switch n, _ := format.ParseName(name); n.Kind {
			case format.KindMerged:
				merged = name
			case format.KindSegment:
				other = name
			}
		}
		if merged == "" || other == "" {
			t.Fatalf("merged %q, another %q", merged, other)
		}
		kill(v)
		v = d.open()
		whole, _ := store.get(merged)
		wrong, _ := store.get(other)
		put := func(b []byte) {
			if err := store.Put(t.Context(), merged, b); err != nil {
				t.Fatal(err)
			}
		}
		put(append(append([]byte(nil), wrong...), make([]byte, len(whole))...)[:len(whole)])
		if err := v.Read(t.Context(), make([]byte, n), 0); !errors.Is(err, ErrDamaged) {
			t.Errorf("with another object's content: %v", err)
		}
		put(whole)
		for at := uint64(0); at < n; at += 2 * block {
			d.want(v, at, append(fill(2, block), fill(1, block)...))
		}
		kill(v)
	})
}

// While the guest writes at random without a pause, the store stays below 1.6 times what lives.
func TestStoreUnderRandomWrites(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const blocks = 8 << 10 // in small segments, so that they are as many as those of a disk of 1 GiB
		d, store := newSpace(t, blocks*block, func(o *Options) { o.SegmentBlocks = 64 })
		v := d.open()
		seed := testseed.New(t)
		rng := rand.New(rand.NewPCG(seed, 0))
		for i := range 6 * blocks {
			d.write(v, 1, rng.Uint64N(blocks)*block, block)
			if i%20 == 0 {
				time.Sleep(time.Millisecond)
			}
			if size := store.size(); i >= 3*blocks && i%500 == 0 && size > blocks*block*16/10 {
				t.Fatalf("after %d writes, the store has %.2f times the disk", i, float64(size)/(blocks*block))
			}
		}
		kill(v)
	})
}

// forgetful is a store with a second copy that misses deletions.
type forgetful struct {
	*memory
	Copies
	away  atomic.Bool
	sweep func()
}

func (f *forgetful) Begin(_ context.Context, _ []format.ID, _ bool, _, sweep func()) error {
	f.sweep = sweep
	return nil
}

func (*forgetful) ToName() []format.ID { return []format.ID{{2}} }
func (*forgetful) Named([]format.ID)   {}
func (*forgetful) MustName() bool      { return false }

func (f *forgetful) Delete(ctx context.Context, name string) error {
	if f.away.Load() {
		return nil
	}
	return f.memory.Delete(ctx, name)
}

// What this gateway has written and freed while a copy was away goes from that copy, too. What waits for a report stays, and what no head names yet.
func TestSweepOfOwnObjects(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 16 << 20
		copies := &forgetful{}
		d, store := newSpace(t, n, func(o *Options) { o.Store, o.Reports = copies, true })
		copies.memory = store
		v := d.open()
		defer kill(v)
		rest := func(b byte, report bool) {
			d.write(v, b, 0, n)
			if time.Sleep(2 * time.Minute); report {
				v.Reported(v.Stats().Checkpoint)
			}
			time.Sleep(time.Minute)
		}
		copies.away.Store(true)
		rest(1, true)
		rest(2, true)
		copies.away.Store(false)
		rest(3, false)
		next := v.upload.name(format.KindSegment, 99).String()
		if err := store.Put(t.Context(), next, nil); err != nil {
			t.Fatal(err)
		}
		copies.sweep()
		if time.Sleep(time.Minute); store.size() < 2*n {
			t.Errorf("before the report, the store has %d bytes", store.size())
		}
		v.Reported(v.Stats().Checkpoint)
		time.Sleep(time.Minute)
		if s := v.Stats(); store.size() > n*11/10 || !store.names()[next] || s.Freeing > 0 || s.Stored < n || s.Stored > n*11/10 {
			t.Errorf("the store has %d bytes; %+v", store.size(), s)
		}
		d.want(v, 0, fill(3, n))
	})
}
