package throttle

import (
	"context"
	"errors"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// load sends requests for a time, as the NBD server does, and returns how many have passed.
func load(t *testing.T, to *Throttle, bytes int, lasts time.Duration) (n int) {
	ctx, cancel := context.WithTimeout(t.Context(), lasts)
	defer cancel()
	for n < 1e6 && (to.Allow(bytes) || to.Wait(ctx, bytes, nil) == nil) {
		n++
	}
	return n
}

func limited(l Limits) *Throttle {
	t := New()
	t.Set(l)
	return t
}

func wantNear(t *testing.T, what string, got, want int) {
	t.Helper()
	if math.Abs(float64(got-want)) > max(1, 0.01*float64(want)) {
		t.Errorf("%s: %d, want %d", what, got, want)
	}
}

func TestRates(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		limits      Limits
		bytes, want int // in 100 s
	}{
		"requests":                {Limits{IOPS: 100}, 4096, 10000},
		"one request a second":    {Limits{IOPS: 1}, 32 << 20, 100},
		"bytes":                   {Limits{BytesPerSecond: 1 << 20}, 64 << 10, 1600},
		"larger than a burst":     {Limits{BytesPerSecond: 1 << 20}, 2 << 20, 50},
		"bytes are scarcer":       {Limits{IOPS: 100, BytesPerSecond: 1 << 20}, 64 << 10, 1600},
		"requests are scarcer":    {Limits{IOPS: 10, BytesPerSecond: 1 << 20}, 64 << 10, 1000},
		"both are equally scarce": {Limits{IOPS: 4, BytesPerSecond: 1 << 20}, 256 << 10, 400},
		"one burst, however idle": {Limits{IOPS: 100, Burst: 10 * time.Second}, 4096, 11000},
	} {
		synctest.Test(t, func(t *testing.T) {
			to := limited(c.limits)
			time.Sleep(time.Hour)
			wantNear(t, name, load(t, to, c.bytes, 100*time.Second), c.want)
		})
	}
}

func TestClientsShareTheLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		to := limited(Limits{IOPS: 100})
		var clients sync.WaitGroup
		for range 4 {
			clients.Go(func() { wantNear(t, "one of four clients", load(t, to, 4096, 100*time.Second), 2500) })
		}
		clients.Wait()
		wantNear(t, "seconds waited", int(to.Waited().Seconds()), 100)
	})
}

func TestSameLimitsGiveNoNewBurst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		to := limited(Limits{IOPS: 1})
		first := to.Allow(0)
		if to.Set(Limits{IOPS: 1}); !first || to.Allow(0) {
			t.Errorf("want exactly one request; the first: %v", first)
		}
	})
}

func TestEndsOfAWait(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"raised", "removed", "cancelled", "gone"} {
		synctest.Test(t, func(t *testing.T) {
			to := limited(Limits{BytesPerSecond: 64 << 10})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			client, leave := context.WithCancel(t.Context())
			defer leave()
			time.AfterFunc(10*time.Second, map[string]func(){
				"raised": func() { to.Set(Limits{BytesPerSecond: 1 << 30}) }, "removed": func() { to.Set(Limits{}) },
				"cancelled": cancel, "gone": leave,
			}[how])
			err := to.Wait(ctx, 32<<20, func() bool { return client.Err() != nil })
			if errors.Is(err, context.Canceled) != (how == "cancelled") {
				t.Errorf("%s: %v", how, err)
			}
			wantNear(t, how+": seconds waited", int(to.Waited().Seconds()), 10)
		})
	}
}
