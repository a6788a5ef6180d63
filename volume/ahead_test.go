package volume

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// far is a store each of whose reads takes a while. Use it in a bubble of synctest.
type far struct {
	*memory
	latency                atomic.Int64
	gets, bytes            atomic.Int64
	streamGets, streamPuts atomic.Int64
}

const farAway = 20 * time.Millisecond

func (f *far) Get(ctx context.Context, name string, off int64, p []byte) error {
	f.gets.Add(1)
	f.bytes.Add(int64(len(p)))
	if objects.IsInStream(ctx) {
		f.streamGets.Add(1)
	}
	select {
	case <-time.After(time.Duration(f.latency.Load())):
		return f.memory.Get(ctx, name, off, p)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (f *far) Put(ctx context.Context, name string, b []byte) error {
	if objects.IsInStream(ctx) {
		f.streamPuts.Add(1)
	}
	return f.memory.Put(ctx, name, b)
}

// newFarDisk returns an open disk with segments of the usual size, which was written in sequence, and is all in a far store.
func newFarDisk(t *testing.T, size uint64) (*disk, *Volume, *far) {
	t.Helper()
	d, near := newTrueDisk(t, size, 1)
	store, edit := &far{memory: near}, d.edit
	d.edit = func(o *Options) { edit(o); o.Store, o.AbsentAfter = store, 0 }
	v := d.open()
	t.Cleanup(func() { kill(v) })
	for off := uint64(0); off < size; off += 1 << 20 {
		if err := v.Write(context.Background(), numbered(off, 1<<20), off); err != nil {
			t.Fatal(err)
		}
	}
	checkpoint(t, v)
	store.latency.Store(int64(farAway))
	store.gets.Store(0)
	store.bytes.Store(0)
	return d, v, store
}

// waits returns for how many answers of a far store f has waited one after the other.
func waits(f func()) int {
	begun := time.Now()
	f()
	return int(time.Since(begun) / farAway)
}

func (d *disk) wantInSequence(v *Volume, from, to, step uint64) {
	d.t.Helper()
	for off := from; off < to; off += step {
		d.want(v, off, numbered(off, step))
	}
}

func TestReadAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size = (longWindows + 32) << 20
		d, v, store := newFarDisk(t, size)
		n := waits(func() { d.wantInSequence(v, 0, size, 64<<10) })
		if n > size>>20/2 || store.bytes.Load() > size+2<<20 {
			t.Errorf("%d waits for %d requests, which have read %d bytes", n, store.gets.Load(), store.bytes.Load())
		}
		if gets, puts := store.streamGets.Load(), store.streamPuts.Load(); gets < 16 || gets > 48 || puts < 2 || puts > 6 {
			t.Errorf("%d reads and %d objects were to pass the cache, want those of the last 32 MiB", gets, puts)
		}
	})
}

func TestReadAheadOfSeveralSequences(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const each = 24 << 20
		d, v, store := newFarDisk(t, 5*each)
		n := waits(func() {
			var all sync.WaitGroup
			for i := range uint64(5) {
				all.Go(func() { d.wantInSequence(v, i*each, (i+1)*each, 64<<10) })
			}
			all.Wait()
		})
		if n > each/(64<<10)/4 || store.bytes.Load() > 5*each*3/2 {
			t.Errorf("%d waits; %d bytes were read", n, store.bytes.Load())
		}
	})
}

func TestNothingIsReadAheadOfOtherReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, reads = 64 << 20, 1000
		d, v, store := newFarDisk(t, size)
		seed := testseed.New(t)
		random := rand.New(rand.NewPCG(seed, 0))
		for i := range uint64(reads) {
			for _, off := range []uint64{random.Uint64N(size/block) * block, i * 16 * block} { // at random, and with gaps
				d.want(v, off, numbered(off, block))
			}
		}
		if store.bytes.Load() > 2*reads*block+1<<20 {
			t.Errorf("seed %d: %d bytes were read", seed, store.bytes.Load())
		}
	})
}

func TestWriteIntoWhatWasReadAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, v, _ := newFarDisk(t, 16<<20)
		if _, err := v.TakeSnapshot(t.Context(), format.ID{1}, "before"); err != nil {
			t.Fatal(err)
		}
		d.wantInSequence(v, 0, 4<<20, 1<<20)
		d.write(v, 9, 5<<20+block, block)
		checkpoint(t, v)
		d.write(v, 8, 5<<20+2*block, block)
		want := numbered(5<<20, 1<<20)
		s, err := v.OpenSnapshot(t.Context(), "before")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if got := make([]byte, len(want)); s.Read(t.Context(), got, 5<<20) != nil || string(got) != string(want) {
			t.Error("the snapshot has changed")
		}
		copy(want[block:], append(fill(9, block), fill(8, block)...))
		d.want(v, 5<<20, want)
	})
}

// On a line that is too slow for windows, they would take the place of the client's reads.
func TestReadAheadPauses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, v, store := newFarDisk(t, 16<<20)
		d.want(v, 0, numbered(0, block))
		store.latency.Store(int64(windowTime + time.Second))
		d.wantInSequence(v, 0, 1<<20, 128<<10)
		store.latency.Store(int64(farAway))
		store.bytes.Store(0)
		if d.wantInSequence(v, 1<<20, 4<<20, 128<<10); store.bytes.Load() != 3<<20 {
			t.Errorf("%d bytes were read", store.bytes.Load())
		}
	})
}

func TestScatteredBlocksAreReadSideBySide(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, v, store := newFarDisk(t, 8<<20)
		store.latency.Store(0)
		for off := uint64(0); off < 1<<20; off += 2 * block {
			if err := v.Write(t.Context(), numbered(off, block), off); err != nil {
				t.Fatal(err)
			}
		}
		checkpoint(t, v)
		store.latency.Store(int64(farAway))
		if n := waits(func() { d.want(v, 0, numbered(0, 1<<20)) }); n > 256/gets+3 {
			t.Errorf("%d waits", n)
		}
	})
}

// A window reads its blocks of a segment with one request.
func TestReadAheadJoinsScatteredBlocks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size = 16 << 20
		d, v, store := newFarDisk(t, size+1<<20)
		for _, first := range []uint64{0, block} {
			for off := first; off < size; off += 2 * block {
				if err := v.Write(t.Context(), numbered(off, block), off); err != nil {
					t.Fatal(err)
				}
			}
			checkpoint(t, v)
		}
		d.wantInSequence(v, 0, 1<<20, 64<<10)
		store.gets.Store(0)
		if d.wantInSequence(v, 1<<20, size, 64<<10); store.gets.Load() > 8*size>>20 {
			t.Errorf("%d requests for %d MiB", store.gets.Load(), size>>20)
		}
	})
}

// The last block of a segment and the first of the next have consecutive references.
func TestRunsAreJoinedWithinAnObject(t *testing.T) {
	t.Parallel()
	var runs []run
	for place, i := range []uint64{2, 0, 3, 1} {
		ref := format.SegmentRef(1, format.MaxBlocks-2).Plus(i)
		runs = append(runs, run{p: make([]byte, block), place: uint64(place), ref: ref})
	}
	joined := joinRuns(runs, numbered(0, 4*block))
	if len(joined) != 2 || joined[1].ref != runs[0].ref || string(joined[1].p) != string(runs[0].p)+string(runs[2].p) {
		t.Errorf("%d requests, or the second has other blocks", len(joined))
	}
}
