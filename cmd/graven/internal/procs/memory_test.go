package procs

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

func TestMemoryIsReturnedOnceAfterABurst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var freed []int
		start := time.Now()
		period := func() int { return int(time.Since(start) / restPeriod) }
		read := func() heap { // the burst lasts from period 3 to 5, and leaves 10 MiB in use
			h := heap{allocated: uint64(period()+100*min(max(period()-2, 0), 3)) << 20, held: 20 << 20}
			if len(freed) > 0 {
				h.held += 10 << 20
			} else if period() > 2 {
				h.held += 80 << 20
			}
			return h
		}
		stop := wait.Background(t.Context(), func(ctx context.Context) {
			returnMemory(ctx, read, func() { freed = append(freed, period()) })
		})
		time.Sleep(20 * restPeriod)
		if stop(); !slices.Equal(freed, []int{6}) {
			t.Errorf("memory was returned in the periods %v, want only 6", freed)
		}
	})
}
