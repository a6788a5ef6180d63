package volume

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// releasing is a log that notes how much of it is in memory.
type releasing struct {
	*ringLog
	from, most, releases atomic.Uint64
}

func (l *releasing) Release(uint64) {
	l.most.Store(max(l.most.Load(), l.Held()))
	l.from.Store(l.TrimLSN())
	l.releases.Add(1)
}

func (l *releasing) Held() uint64 { return min(l.capacity(), l.Tail()-l.from.Load()) }

func TestMemoryComesBack(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const size = 3 << 40 // a smaller disk gets a checkpoint for these few blocks anyway
		d, _ := newTrueDisk(t, size, 0)
		log, edit := &releasing{ringLog: d.log}, d.edit
		var rested atomic.Int32
		d.edit = func(o *Options) {
			edit(o)
			o.Log, o.PackAfter, o.AbsentAfter, o.Rested = log, 0, 0, func() { rested.Add(1) }
		}
		v := d.open()
		defer kill(v)
		empty := v.Stats().Memory.Index
		for i := range uint64(idleExtents + 5000) { // trims, which take no room in the store
			if err := v.Discard(t.Context(), 32<<20+i*16*block, block); err != nil {
				t.Fatal(err)
			}
		}
		for i := range uint64(4 * idlePages) {
			d.write(v, 1, 16<<30+i*pageBytes, block)
		}
		d.write(v, 2, 0, 32<<20)
		if err := v.pack(t.Context()); err != nil {
			t.Fatal(err)
		}
		d.want(v, 0, fill(2, 1<<20))
		for off := uint64(0); off < 8<<20; off += 1 << 20 {
			d.want(v, off, fill(2, 1<<20))
		}
		if m := v.Stats().Memory; m.Log < 32<<20 || m.Buffers < 1<<20 || m.Index < empty+1<<20 {
			t.Errorf("after the burst: %+v", m)
		}
		time.Sleep(time.Minute)
		if m := v.Stats().Memory; m.Log > 1<<20 || m.Buffers > 0 || m.Index > empty+1<<20 || m.Caches > 2<<20 || rested.Load() == 0 {
			t.Errorf("a minute later: %+v, rested %d times", m, rested.Load())
		}
		before, times := log.releases.Load(), rested.Load()
		if time.Sleep(time.Hour); log.releases.Load() != before {
			t.Error("an idle volume goes on looking at its memory")
		}
		for range 100 { // a guest that writes little
			d.write(v, 3, 0, block)
			time.Sleep(time.Second)
		}
		if log.releases.Load() == before || rested.Load() != times {
			t.Errorf("released %d times, rested %d times", log.releases.Load()-before, rested.Load()-times)
		}
	})
}

func TestLittleMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, limit = 96 << 20, MinMemory
		d, _ := newTrueDisk(t, size, 0)
		log, edit := &releasing{ringLog: d.log}, d.edit
		d.edit = func(o *Options) { edit(o); o.Log = log }
		v := d.open()
		kill(v)
		d.edit = func(o *Options) { edit(o); o.Log, o.Memory = log, limit }
		v = d.open()
		defer kill(v)
		for off := uint64(0); off < size; off += 1 << 20 {
			if err := v.Write(t.Context(), numbered(off, 1<<20), off); err != nil {
				t.Fatal(err)
			}
		}
		if most := max(log.most.Load(), log.Held()); most > limit/4 {
			t.Errorf("the log has taken %d bytes", most)
		}
		d.wantInSequence(v, 0, size, 1<<20)
	})
}

// A gateway with little memory goes on from a log that one with more has filled, while the store was away.
func TestLittleMemoryAfterAFullLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.log, d.edit = newRingLog(64<<20), func(o *Options) { o.Size, o.SegmentBlocks = 64<<20, 0 }
		v := d.open()
		d.store.fail(context.DeadlineExceeded)
		d.write(v, 1, 0, 40<<20)
		kill(v)
		d.edit = func(o *Options) { o.Size, o.SegmentBlocks, o.Memory = 64<<20, 0, MinMemory }
		v = d.open()
		defer kill(v)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := v.Write(ctx, fill(2, block), 0); err == nil {
			t.Error("the log grows beyond the memory")
		}
		d.store.fail(nil)
		d.write(v, 2, 0, block)
		d.want(v, 0, append(fill(2, block), fill(1, 1<<20)...))
	})
}

func TestLargeCheckpointLeavesTheCacheAlone(t *testing.T) {
	t.Parallel()
	const pages = cachedPages + 100
	d, _ := newTrueDisk(t, pages*pageBytes, 0)
	v := d.open()
	defer kill(v)
	for i := range uint64(pages) {
		d.write(v, 1, i*pageBytes, block)
	}
	if err := v.pack(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := v.Grow(t.Context(), v.Size()+block); err != nil || v.reader.pageCache.Len() > 0 { // which makes a checkpoint
		t.Errorf("%d pages are in the cache: %v", v.reader.pageCache.Len(), err)
	}
	d.want(v, (pages-1)*pageBytes, fill(1, block))
}

func TestShortCheckpoints(t *testing.T) {
	t.Parallel()
	const large = 1<<40 + 1<<30
	longest := func(store *memory) (n int) {
		_ = store.List(t.Context(), "", func(name string, size int64) error { // nothing fails
			if o, _ := format.ParseName(name); o.Kind == format.KindCheckpoint {
				n = max(n, int(size))
			}
			return nil
		})
		return n
	}
	for name, first := range map[string]uint64{"a new disk": large, "one that has grown": 1 << 40} {
		d, store := newTrueDisk(t, first, 1)
		v := d.open()
		d.write(v, 1, 5*pageBytes, block)
		checkpoint(t, v)
		if err := v.Grow(t.Context(), large); err != nil {
			t.Fatal(err)
		}
		kill(v)
		v = d.open()
		d.write(v, 2, large-block, block)
		checkpoint(t, v)
		if err := v.Tidy(t.Context(), func(context.Context) error { return nil }); err != nil || longest(store) > 1<<10 {
			t.Errorf("%s: a checkpoint has %d bytes: %v", name, longest(store), err)
		}
		d.want(v, 5*pageBytes, fill(1, block))
		d.want(v, large-block, fill(2, block))
		kill(v)
	}
}

// BenchmarkOpenAfterRandomWrites opens a disk of 1 TiB whose segments behind the checkpoint have 2 Mi extents, the most that there can be. They are trims, which
// cost an open as much as writes.
func BenchmarkOpenAfterRandomWrites(b *testing.B) {
	const segments, size = 1024, 1 << 40
	store, log := &memory{objects: map[string][]byte{}}, newRingLog(64<<20)
	o := Options{ID: format.ID{1}, Size: size, Log: log, Term: format.Term{Epoch: 1}, Ring: log.capacity(), Store: store, StoreID: format.ID{2}}
	random, before := rand.New(rand.NewPCG(1, 2)), format.Number{}
	for n := range uint64(segments) {
		name := format.Name{Volume: o.ID, Kind: format.KindSegment, Number: format.Number{Number: n + 1, Term: o.Term}}
		s := format.NewBuilder(format.Trailer{Name: name, Version: format.Version2, Before: before}, nil)
		for i := range uint64(format.MaxBlocks) {
			const part = size / block / format.MaxBlocks
			s.AddZeroes(i*part+random.Uint64N(part), 1)
		}
		store.objects[name.String()], _ = s.Finish()
		before = name.Number
	}
	head := &format.Head{
		Size: size, LastSegment: segments, LastTerm: o.Term, Stores: []format.ID{{2}},
		Writers: []format.Writer{{First: 1, Term: o.Term}},
	}
	for b.Loop() {
		v, err := newVolume(o)
		if err == nil {
			err = v.heads.append(b.Context(), head)
		}
		if err == nil {
			err = v.open(b.Context())
		}
		if err != nil || v.state.layout.Unmerged() < segments*format.MaxBlocks*9/10 {
			b.Fatal(err)
		}
		v.life.cancel()
	}
}
