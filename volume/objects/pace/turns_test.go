package pace

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// work has workers take turns for ten minutes, with requests of 40 ms. It returns the share of the time that they have
// worked together, the share of the worker that has worked least, and how many have worked at once.
func work(t *testing.T, workers int, guests bool) (all, least float64, atOnce int32) {
	const request, total = 40 * time.Millisecond, 10 * time.Minute
	var clock Clock
	ask := func(_ context.Context, took time.Duration) time.Duration {
		if guests {
			clock.NoteGuest()
		}
		return time.Until(clock.Turn(took))
	}
	ctx, cancel := context.WithTimeout(t.Context(), total)
	defer cancel()
	var running sync.WaitGroup
	var busy, most atomic.Int32
	shares := make([]float64, workers)
	for i := range workers {
		running.Go(func() {
			var w Worker
			for w.Await(ctx, ask) == nil && ctx.Err() == nil {
				end := w.Begin()
				most.Store(max(most.Load(), busy.Add(1)))
				time.Sleep(request)
				busy.Add(-1)
				end()
				shares[i] += float64(request) / float64(total)
			}
		})
	}
	running.Wait()
	least = shares[0]
	for _, s := range shares {
		all, least = all+s, min(least, s)
	}
	return all, least, most.Load()
}

func TestWorkersShareAQuarterOfTheDisk(t *testing.T) {
	t.Parallel()
	for _, workers := range []int{1, 2, 24} {
		synctest.Test(t, func(t *testing.T) {
			all, least, atOnce := work(t, workers, true)
			if all < 0.24 || all > 0.26 || least < 0.9*all/float64(workers) || atOnce > 1 {
				t.Errorf("%d workers have %.3f of the time, one only %.3f; %d at once", workers, all, least, atOnce)
			}
		})
	}
}

func TestWorkersDoNotPauseWithoutGuests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if _, least, _ := work(t, 3, false); least < 0.99 {
			t.Errorf("a worker has %.3f of the time", least)
		}
	})
}

func TestClockLimitsWhatAWorkerClaims(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var clock Clock
		clock.NoteGuest()
		if pause := time.Until(clock.Turn(time.Hour)); pause != (diskShare-1)*maxTurn {
			t.Errorf("the pause is %v", pause)
		}
		for range 1000 {
			clock.Turn(maxTurn)
		}
		if pause := time.Until(clock.Turn(-time.Hour)); pause != maxPause {
			t.Errorf("the pause behind many workers is %v", pause)
		}
		time.Sleep(guestTime + 1)
		if pause := time.Until(clock.Turn(maxTurn)); pause != 0 {
			t.Errorf("the pause after the last guest is %v", pause)
		}
	})
}
