package replog

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/test/testseed"
)

// Every duration is in the bucket between its bounds, and quantiles are at most a quarter too high.
func TestBuckets(t *testing.T) {
	t.Parallel()
	for _, d := range []time.Duration{0, 1, 1023, 1024, 1279, 1280, 5000, time.Millisecond, time.Second, time.Minute} {
		var all Durations
		all.add(d)
		i := bucketOf(d)
		if d >= boundOf(i) || i > 0 && d < boundOf(i-1) {
			t.Errorf("%v is in bucket %d, from %v to %v", d, i, boundOf(max(0, i-1)), boundOf(i))
		}
		if got := all.Quantile(0.5); got < d || i > 0 && got > d+d/4+1 {
			t.Errorf("the median of %v is %v", d, got)
		}
	}
	var all Durations
	rng := rand.New(rand.NewPCG(testseed.New(t), 0))
	for range 1000 {
		all.add(time.Duration(rng.Int64N(int64(time.Second))))
	}
	last := uint64(0)
	for s := 0.000001024; s < 80; s *= 2 {
		n := all.UpTo()[s]
		if n < last {
			t.Errorf("%d are up to %v s, fewer than %d", n, s, last)
		}
		last = n
	}
	if last != 1000 {
		t.Errorf("%d of 1000 are counted", last)
	}
}

// The phases of an append add up to its time, and the slowest are kept.
func TestTimeline(t *testing.T) {
	t.Parallel()
	var line timeline
	var q tickets
	now := time.Now()
	for i := range 20 {
		end := uint64(i+1) * 64
		begun := now.Add(-time.Duration(i+10) * time.Second)
		q.push(&Ticket{LSN: end - 64, End: end, done: make(chan struct{}), begun: begun})
		line.sent.add(end, begun.Add(time.Second), begun.Add(3*time.Second))
		line.persisted.add(end, time.Time{}, begun.Add(6*time.Second))
		line.sent.add(end, now, now) // by a slower replica
		line.committed(&q, end)
		q.finish(end, nil)
	}
	l := &line.latency
	for phase, want := range map[Phase]time.Duration{PhaseQueue: 20 * time.Second, PhaseSend: 40 * time.Second, PhasePersist: 60 * time.Second} {
		if got := l.Phases[phase]; got.Count != 20 || got.Sum != want {
			t.Errorf("%v: %d, %v; want 20, %v", phase, got.Count, got.Sum, want)
		}
	}
	if len(l.Slowest) != slowestKept {
		t.Fatalf("%d slowest", len(l.Slowest))
	}
	for i, s := range l.Slowest {
		if s.LSN != uint64(19-i)*64 || s.Total.Round(time.Second) != time.Duration(29-i)*time.Second {
			t.Errorf("slowest %d: %+v", i, s)
		}
		sum := time.Duration(0)
		for _, d := range s.Phases {
			sum += d
		}
		if sum != s.Total {
			t.Errorf("the phases of %+v add up to %v", s, sum)
		}
	}
}

func TestLatency(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	defer w.Close()
	for range 100 {
		if _, err := w.Append(t.Context(), format.Record{Payload: make([]byte, 100)}); err != nil {
			t.Fatal(err)
		}
	}
	l := w.Latency()
	if n := l.Phases[PhaseQuorum].Count; n < 50 || n > 100 { // one that is committed before its send has returned is left out
		t.Errorf("%d of 100 appends are counted", n)
	}
}
