package volume

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A volume that is only ever open for a second frees its space, a part each time, and nothing before a checkpoint is on record.
func TestTidy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n, step = 8 << 20, 64 * block
		d, store := newSpace(t, n, func(o *Options) { o.Reports, o.SegmentBlocks, o.CollectRate = true, 64, 2<<20 })
		brief := func(change func(*Volume), recorded error) error {
			v := d.open()
			change(v)
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			err := v.Tidy(ctx, func(context.Context) error {
				if recorded == nil {
					v.Reported(v.Stats().Checkpoint)
				}
				return recorded
			})
			return errors.Join(err, v.Close(context.Background()))
		}
		away := errors.New("the control plane is away")
		err := brief(func(v *Volume) {
			for off := uint64(0); off < n; off += step {
				d.write(v, 1, off, step)
			}
			a := take(t, v, "a")
			for off := uint64(0); off < n; off += step {
				d.write(v, 2, off, step/2)
			}
			remove(t, v, a)
		}, away)
		if !errors.Is(err, away) || store.size() < n*3/2 {
			t.Errorf("%v; %d bytes are stored", err, store.size())
		}
		for i := 0; i < 10 && err != nil; i++ {
			err = brief(func(*Volume) {}, nil)
		}
		if err != nil || store.size() > n*12/10 {
			t.Errorf("%v; %d bytes are stored for %d", err, store.size(), n)
		}
		v := d.open()
		defer kill(v)
		d.want(v, n-step, append(fill(2, step/2), fill(1, step/2)...))
	})
}
