package volume

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// keepReading reads 1,000 blocks a second until the test ends.
func keepReading(t *testing.T, v *Volume, off uint64) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	reading.Go(func() {
		for p := make([]byte, block); ctx.Err() == nil && v.Read(ctx, p, off) == nil; {
			time.Sleep(time.Millisecond)
		}
	})
	t.Cleanup(func() {
		cancel()
		reading.Wait()
	})
}

// At its full rate, the collector builds four objects a second here, and has 16 to build.
func TestCollectorGivesWayToReads(t *testing.T) {
	t.Parallel()
	const segment, size = 256 * block, 32 * 256 * block
	for name, tc := range map[string]struct {
		reads       bool
		then        func(*disk, *Volume)
		least, most int // merged objects, 10 s after the checkpoint was due
	}{
		"no reads": {false, nil, 16, 16},
		"reads":    {true, nil, 2, 3},
		"reads and writes": {true, func(d *disk, v *Volume) {
			for i := range uint64(5) { // the fifth segment stays incomplete
				d.write(v, 2, size+i*segment, segment)
			}
		}, 8, 11},
		"reads and a waiting caller": {true, func(d *disk, v *Volume) {
			ctx, cancel := context.WithTimeout(d.t.Context(), 2*lookEvery)
			defer cancel()
			if err := v.Resize(ctx, 3*size); err != nil {
				d.t.Error(err)
			}
		}, 2, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				d, store := newSpace(t, 2*size, func(o *Options) { o.SegmentBlocks, o.CollectRate = segment/block, 4*segment })
				v := d.open()
				defer kill(v)
				d.write(v, 1, 0, size)
				time.Sleep(5 * time.Minute)
				if tc.reads {
					keepReading(t, v, block)
				}
				for off := uint64(0); off < size; off += 2 * block {
					if err := v.Discard(t.Context(), off, block); err != nil {
						t.Fatal(err)
					}
				}
				if err := v.pack(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(idleAfter + time.Millisecond)
				if tc.then != nil {
					tc.then(d, v)
				}
				time.Sleep(10 * time.Second)
				if n := store.count(format.KindMerged); n < tc.least || n > tc.most {
					t.Errorf("%d objects were built", n)
				}
				time.Sleep(time.Minute)
				if n := store.count(format.KindMerged); n != 16 {
					t.Errorf("%d objects were built in the end", n)
				}
			})
		})
	}
}
