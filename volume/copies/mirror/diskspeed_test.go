package mirror

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDiskSpeed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var d diskSpeed
		want := func(slow bool, what string, times ...time.Duration) {
			for i := range 60 {
				_ = d.measure(shortRead, func() error { time.Sleep(times[i%len(times)]); return nil })
			}
			if d.isSlow() != slow {
				t.Errorf("%s: slow is %v", what, !slow)
			}
		}
		want(false, "some readers wait for a CPU", slowDisk/5, slowDisk/5, 20*slowDisk)
		_ = d.measure(shortRead+1, func() error { want(false, "behind a long read", 20*slowDisk); return nil })
		want(true, "a slow disk", 2*slowDisk)
		want(false, "it has recovered", slowDisk/5)
	})
}
