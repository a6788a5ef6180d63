package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		inLastTick func(timer *DemandTimer, work *int)
		ticks      int
	}{
		"it rests when all is done":      {func(*DemandTimer, *int) {}, 3},
		"a start at the end is not lost": {func(timer *DemandTimer, work *int) { *work = 1; timer.Start() }, 4},
		"a stop holds against a new start": {func(timer *DemandTimer, work *int) {
			*work = 1
			timer.Stop()
			timer.Start()
		}, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			var timer DemandTimer
			work, ticks := 3, make(chan struct{}, 100)
			timer.Init(DemandOptions{Period: time.Second, Due: func() bool { return work > 0 }, Tick: func() bool {
				ticks <- struct{}{}
				work--
				again := work > 0
				if len(ticks) == 3 {
					c.inLastTick(&timer, &work)
				}
				return again
			}})
			if time.Sleep(2 * time.Hour); len(ticks) > 0 {
				t.Errorf("%s: it runs before its start", name)
			}
			timer.Start()
			timer.Start()
			if time.Sleep(time.Minute); len(ticks) != c.ticks {
				t.Errorf("%s: %d ticks", name, len(ticks))
			}
		})
	}
}
