package volume

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// While a volume is lightened, the next open finds little in the log, and few segments after the checkpoint.
func TestLighten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.edit = func(o *Options) { o.CheckpointSegments, o.Size = 0, 1<<40 } // a checkpoint of this disk is not made for a few blocks
		v := d.open()
		defer kill(v)
		ctx, cancel := context.WithCancel(t.Context())
		go v.Lighten(ctx)
		for i := range lightSegments + 2 {
			synctest.Wait()
			if s := v.Stats(); s.Unstored > 2*block || i < lightSegments && s.Checkpoint != "" {
				t.Fatalf("after %d s: %+v", i, s)
			}
			d.write(v, 1, uint64(i)*block, block)
			time.Sleep(lightEvery + time.Millisecond)
		}
		if synctest.Wait(); v.Stats().Checkpoint == "" {
			t.Error("no checkpoint was made")
		}
		cancel()
		synctest.Wait()
		d.write(v, 2, 0, block)
		if time.Sleep(5 * lightEvery); v.Stats().Unstored < block {
			t.Error("it is still lightened")
		}
	})
}

// A guest that writes faster than the store takes it is slowed down early, however large the log is.
func TestLightenSlowsWritesDown(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	d.log = newRingLog(2 * lightRing)
	d.edit = func(o *Options) { o.SegmentBlocks = 0 }
	v := d.open()
	defer kill(v)
	d.store.fail(context.DeadlineExceeded)
	for range lightRing/2/(1<<20) + 1 {
		d.write(v, 1, 0, 1<<20)
	}
	before := v.fill()
	if v.throttle.light.Store(true); before > throttleFill || v.fill() <= throttleFill {
		t.Errorf("the log counts as %.2f full, and then %.2f", before, v.fill())
	}
}
