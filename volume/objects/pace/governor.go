package pace

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

const (
	stepTime   = 250 * time.Millisecond
	maxSamples = 64 // of a sensor in one step
	// pieceTime is how long a piece takes at the present rate, within the bounds of its size.
	pieceTime          = 5 * time.Millisecond
	minPiece, maxPiece = 16 << 10, 1 << 20
	// staleAfter is for how long the latencies of one rebuild count for the next.
	staleAfter = 10 * time.Second
	// quietAfter is how long after the last sign of a guest a rebuild has its full rate.
	quietAfter = 5 * time.Second
)

// Direction is one of the two flows of a rebuild. Each may have the whole rate.
type Direction int

// The directions.
const (
	Reading Direction = iota
	Writing
)

// Governor paces the rebuilds onto one disk, so that the latencies of guests stay low.
type Governor struct {
	running int // rebuilds; guarded by the lock of Guests

	mu      sync.Mutex
	curve   *curve
	samples map[any][]time.Duration // by sensor
	guests  time.Time               // the last sign of a guest
	stepped time.Time
	moved   [2]int       // bytes since then, by direction
	next    [2]time.Time // when the next piece may begin
}

func newGovernor(ceiling int) *Governor {
	return &Governor{curve: newCurve(float64(ceiling)), samples: map[any][]time.Duration{}}
}

type governorKey struct{}

// GovernorOf returns the governor of a context, or nil.
func GovernorOf(ctx context.Context) *Governor {
	g, _ := ctx.Value(governorKey{}).(*Governor)
	return g
}

// Observe takes a latency. A sensor is anything comparable whose latencies are alike. guests says that guests have
// such latencies now.
func (g *Governor) Observe(sensor any, took time.Duration, guests bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if guests {
		g.guests = time.Now()
	}
	if len(g.samples[sensor]) < maxSamples {
		g.samples[sensor] = append(g.samples[sensor], took)
	}
}

// Next waits until the next piece of a transfer may be sent, and returns its size, which is at most left.
func (g *Governor) Next(ctx context.Context, d Direction, left int) (int, error) {
	n, pause := g.take(time.Now(), d, left)
	if pause > 0 {
		_ = wait.Sleep(ctx, pause)
	}
	return n, context.Cause(ctx)
}

func (g *Governor) take(now time.Time, d Direction, left int) (n int, wait time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	rate := g.rate(now)
	n = min(left, max(minPiece, min(maxPiece, int(rate*pieceTime.Seconds()))))
	if earliest := now.Add(-pieceTime); g.next[d].Before(earliest) { // a timer that was late is made up for
		g.next[d] = earliest
	}
	wait = g.next[d].Sub(now)
	g.next[d] = g.next[d].Add(time.Duration(float64(n) / rate * float64(time.Second)))
	g.moved[d] += n
	return n, wait
}

// rate makes a step if one is due, and returns the rate. The lock is held.
func (g *Governor) rate(now time.Time) float64 {
	quiet := now.Sub(g.guests) > quietAfter
	if since := now.Sub(g.stepped); since >= stepTime {
		latencies := map[any]time.Duration{}
		for sensor, all := range g.samples {
			slices.Sort(all)
			latencies[sensor] = all[(len(all)-1)*3/4]
		}
		if quiet || since > staleAfter {
			g.curve.restart()
		} else if len(latencies) > 0 {
			g.curve.step(latencies, float64(max(g.moved[Reading], g.moved[Writing]))/since.Seconds())
		}
		clear(g.samples)
		g.stepped, g.moved = now, [2]int{}
	}
	if quiet {
		return g.curve.ceiling
	}
	return g.curve.rate
}

// governed reads an object at a governor's pace.
type governed struct {
	next func(left int) (int, error)
	rest []byte
	left int // bytes of the present piece
}

func (r *governed) Read(p []byte) (n int, err error) {
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	if r.left == 0 {
		if r.left, err = r.next(len(r.rest)); err != nil {
			return 0, err
		}
	}
	n = copy(p, r.rest[:r.left])
	r.rest, r.left = r.rest[n:], r.left-n
	return n, nil
}
