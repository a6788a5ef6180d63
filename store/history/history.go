package history

import (
	"slices"
	"sync"
	"time"
)

const (
	// Steps is how many points a series has at most.
	Steps = 240
	// MaxLogs limits the number of logs in a table. Samples of further logs are dropped.
	MaxLogs = 1 << 15

	// maxSamples is enough for one report a step, and some more.
	maxSamples = Steps + Steps/4
	// lateSteps is the number of steps after which all reports about a step have arrived.
	lateSteps = 2
	// freshSteps is the number of steps for which a reported lag is valid. After that, the gateway
	// counts as unavailable, and the lag grows.
	freshSteps = 3
)

// Activity is the appends that a writer has committed during an interval.
type Activity struct {
	Appends, Bytes uint64
	Took           time.Duration // the sum over the appends
	During         time.Duration
}

// Point is one step of a series.
type Point struct {
	At             time.Time // its end
	Appends, Bytes float64   // per second
	Latency        time.Duration
	// Lag is the age of the oldest write that a store did not have, if HasLag.
	Lag    time.Duration
	HasLag bool
	Guest  GuestRates
	// Used is the data on the volumes' disks, in bytes.
	Used int64
	// Space is that of the whole cluster, if HasSpace.
	Space    Space
	HasSpace bool
}

// Table has the samples of logs, by their IDs. Make it with NewTable.
type Table struct {
	step  time.Duration
	begun time.Time

	mu   sync.Mutex
	logs map[string]*samples
	// The cluster has its own samples, so that its past stays as it was when a volume is deleted.
	guests guestSteps
	space  levels[Space]
}

// samples are the samples of one log, the oldest first. Times are relative to the table's start.
type samples struct {
	spans  []span
	lags   []lag
	guest  guestSteps
	newest guestReport
	used   levels[int64]
}

type span struct {
	from, to                time.Duration
	appends, bytes, seconds float32
}

type lag struct{ at, age time.Duration }

// NewTable returns an empty table that begins at a time.
func NewTable(step time.Duration, begun time.Time) *Table {
	return &Table{step: step, begun: begun, logs: map[string]*samples{}}
}

// Step is the time between two points.
func (t *Table) Step() time.Duration { return t.step }

// of returns the samples of a log, or nil if the table is full.
func (t *Table) of(log string) *samples {
	s := t.logs[log]
	if s == nil && len(t.logs) < MaxLogs {
		s = &samples{}
		t.logs[log] = s
	}
	return s
}

// Add records a log's appends during the interval that ends at end.
func (t *Table) Add(log string, end time.Time, a Activity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.of(log); s != nil {
		to := end.Sub(t.begun)
		s.spans = push(s.spans, span{to - max(a.During, time.Millisecond), to, float32(a.Appends), float32(a.Bytes), float32(a.Took.Seconds())})
	}
}

// AddLag records the age of the oldest write in a volume's log that was not yet in the object
// store.
func (t *Table) AddLag(log string, at time.Time, age time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s, now := t.of(log), lag{at.Sub(t.begun), age}
	if s == nil {
		return
	}
	if n := len(s.lags); n > 0 {
		switch last := &s.lags[n-1]; {
		case now.at < last.at, last.age == 0 && age == 0:
			return
		case now.at/t.step == last.at/t.step:
			*last = now
			return
		}
	}
	s.lags = push(s.lags, now)
}

func push[T any](all []T, one T) []T {
	if len(all) == maxSamples {
		all = slices.Delete(all, 0, 1)
	}
	return append(all, one)
}

// Expire drops the samples that no series shows any more, and the logs that don't exist.
func (t *Table) Expire(now time.Time, exists func(log string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldest := now.Sub(t.begun) - (Steps+lateSteps+1)*t.step
	t.guests.expire(int(oldest / t.step))
	for id, s := range t.logs {
		for len(s.spans) > 0 && s.spans[0].to < oldest {
			s.spans = s.spans[1:]
		}
		for len(s.lags) > 1 && s.lags[1].at < oldest { // a lag holds until the next one
			s.lags = s.lags[1:]
		}
		s.guest.expire(int(oldest / t.step))
		if len(s.spans)+len(s.lags)+len(s.guest)+len(s.used) == 0 && s.newest.to <= max(0, oldest) || !exists(id) {
			delete(t.logs, id)
		}
	}
}

// Series returns the last steps of some logs together, up to Steps, the oldest point first: the sum
// of their rates, their mean latency and their highest lag.
func (t *Table) Series(logs []string, now time.Time, steps int) []Point {
	first, end := t.window(now, steps)
	sums := make([]sum, end-first)
	t.mu.Lock()
	for _, id := range logs {
		if s := t.logs[id]; s != nil {
			s.addTo(sums, time.Duration(first)*t.step, t.step)
			s.guest.addTo(sums, first)
			s.used.visit(first, end, func(i int, bytes int64) { sums[i].used += bytes })
		}
	}
	t.mu.Unlock()
	points := make([]Point, len(sums))
	for i, s := range sums {
		points[i] = Point{
			At: t.begun.Add(time.Duration(first+i+1) * t.step), Appends: s.appends / t.step.Seconds(), Bytes: s.bytes / t.step.Seconds(), Lag: s.lag, HasLag: s.hasLag,
			Guest: s.guest.rates(t.step), Used: s.used,
		}
		if s.appends > 0 {
			points[i].Latency = time.Duration(s.seconds / s.appends * float64(time.Second))
		}
	}
	return points
}

// window returns the numbers of the last steps about which all reports have arrived: from first to before end.
func (t *Table) window(now time.Time, steps int) (first, end int) {
	end = max(0, t.stepAt(now)-lateSteps)
	return max(0, end-min(steps, Steps)), end
}

func (t *Table) stepAt(at time.Time) int { return int(at.Sub(t.begun) / t.step) }

// ClusterSeries is Series for all logs. Its points have the space, and the guests of deleted volumes, too.
func (t *Table) ClusterSeries(logs []string, now time.Time, steps int) []Point {
	points := t.Series(logs, now, steps)
	first, end := t.window(now, steps)
	sums := make([]sum, len(points))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.guests.addTo(sums, first)
	for i := range points {
		points[i].Guest = sums[i].guest.rates(t.step)
	}
	t.space.visit(first, end, func(i int, s Space) {
		points[i].Space, points[i].HasSpace, points[i].Used = s, true, s.VolumesUsed
	})
	return points
}

// sum is the total activity of some logs in one step.
type sum struct {
	appends, bytes, seconds float64
	lag                     time.Duration
	hasLag                  bool
	guest                   guestSums
	used                    int64
}

// addTo adds the samples to steps, of which the first begins at a time.
func (s *samples) addTo(sums []sum, begin, step time.Duration) {
	for _, p := range s.spans {
		from, to := p.from-begin, p.to-begin
		for i := max(0, from/step); int(i) < len(sums) && i*step < to; i++ {
			share := float64(min(to, (i+1)*step)-max(from, i*step)) / float64(to-from)
			sums[i].appends += share * float64(p.appends)
			sums[i].bytes += share * float64(p.bytes)
			sums[i].seconds += share * float64(p.seconds)
		}
	}
	next := 0
	for i := 0; i < len(sums) && len(s.lags) > 0; i++ {
		end := begin + time.Duration(i+1)*step
		for next < len(s.lags) && s.lags[next].at <= end {
			next++
		}
		if next > 0 {
			sums[i].lag, sums[i].hasLag = max(sums[i].lag, s.lags[next-1].ageAt(end, step)), true
		}
	}
}

// ageAt returns the lag at a later time, before the next report.
func (l lag) ageAt(at, step time.Duration) time.Duration {
	if l.age > 0 && at-l.at > freshSteps*step {
		return l.age + at - l.at
	}
	return l.age
}
