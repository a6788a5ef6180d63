package pace

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/gravenio/graven/test/testseed"
)

// link plays two minutes of a rebuild over a link with a queue, on a clock of its own. other returns the latency
// that has other causes. link returns the rebuild's rate, and the share of requests that have waited more than 2 ms.
func link(capacity float64, guests bool, other func(since time.Duration) time.Duration) (rate, late float64) {
	const tick, ticks, bucket = time.Millisecond, 120_000, 64 << 10
	g, begun := newGovernor(100e6), time.Now()
	next, queued := begun, 0.0
	for i := range ticks {
		now := begun.Add(time.Duration(i) * tick)
		queued = max(0, queued-capacity*tick.Seconds())
		if i%20 == 0 {
			waits := time.Duration(max(0, queued-bucket) / capacity * float64(time.Second))
			g.Observe(0, waits+other(now.Sub(begun)), false)
			if guests {
				g.guests = now
			}
			if waits > 2*time.Millisecond {
				late += 20.0 / ticks
			}
		}
		for !next.After(now) && queued < bucket+capacity/10 {
			n, wait := g.take(now, Writing, maxPiece)
			next, queued, rate = now.Add(wait), queued+float64(n), rate+float64(n)/(ticks*tick).Seconds()
		}
	}
	return rate, late
}

func TestPaceFollowsTheLatency(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testseed.New(t), 0))
	steady := func(time.Duration) time.Duration { return time.Millisecond }
	for what, c := range map[string]struct {
		capacity, rate, late float64 // the least rate, and the largest share
		guests               bool
		other                func(time.Duration) time.Duration
	}{
		"a slow link":           {2.5e6, 1.5e6, 0.03, true, steady},
		"a fast link":           {1e9, 90e6, 0, true, steady},
		"no guests":             {2.5e6, 2.45e6, 1, false, steady},
		"a link near the floor": {0.4e6, 0.39e6, 1, true, steady},
		"noise": {1e9, 80e6, 0, true, func(time.Duration) time.Duration {
			return time.Duration(random.ExpFloat64() * float64(time.Millisecond) / 2)
		}},
		"guests that become slow for another reason": {1e9, 80e6, 0, true, func(since time.Duration) time.Duration {
			return time.Millisecond << (4 * min(1, since/(10*time.Second)))
		}},
	} {
		if rate, late := link(c.capacity, c.guests, c.other); rate < c.rate || late > c.late {
			t.Errorf("%s: %.2f MB/s, and %.1f%% of the requests are late", what, rate/1e6, 100*late)
		} else {
			t.Logf("%s: %.2f MB/s, %.1f%%", what, rate/1e6, 100*late)
		}
	}
}

func TestRateStaysWithinItsBounds(t *testing.T) {
	t.Parallel()
	for _, ceiling := range []float64{Floor / 2, 100e6} {
		c := newCurve(ceiling)
		for i := range 200 {
			c.step(map[any]time.Duration{0: time.Millisecond << max(0, (i-100)/3)}, c.rate)
			if c.rate < min(Floor, ceiling) || c.rate > ceiling {
				t.Fatalf("step %d: %v", i, c.rate)
			}
		}
	}
}

func TestGuestsReachOnlyRunningRebuilds(t *testing.T) {
	t.Parallel()
	var guests Guests
	ctx, stop := guests.Govern(t.Context(), "disk", 1)
	g := GovernorOf(ctx)
	guests.Observe(1)
	stop()
	guests.Observe(2)
	if len(g.samples[&guests]) != 1 {
		t.Errorf("%v", g.samples)
	}
}
