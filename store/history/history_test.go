package history

import (
	"math"
	"strconv"
	"testing"
	"time"
)

const step = 15 * time.Second

func at(d time.Duration) time.Time { return time.Unix(1_800_000_000, 0).Add(d) }

func all(string) bool { return true }

// Reports that don't fall on the steps' borders show a steady rate as steady, for the last hour of three.
func TestSteadyRate(t *testing.T) {
	t.Parallel()
	table, now := NewTable(step, at(0)), time.Duration(0)
	for i := 0; now < 3*time.Hour; i++ {
		during := time.Duration(13+i%5) * time.Second
		now += during
		n := uint64(100 * during.Seconds())
		table.Add("a", at(now), Activity{n, 4096 * n, time.Duration(n) * time.Millisecond, during})
		table.Add("b", at(now), Activity{3 * n, 0, time.Duration(3*n) * 5 * time.Millisecond, during})
		table.Expire(at(now), all)
	}
	points := table.Series([]string{"a", "b", "unknown"}, at(now), Steps)
	if len(points) != Steps || points[Steps-1].At.Sub(points[0].At) != time.Hour-step {
		t.Fatalf("%d points", len(points))
	}
	for _, p := range points {
		if math.Abs(p.Appends-400) > 0.01 || math.Abs(p.Bytes-409600) > 1 || (p.Latency-4*time.Millisecond).Abs() > time.Microsecond || p.HasLag {
			t.Fatalf("%+v", p)
		}
	}
}

func TestBurst(t *testing.T) {
	t.Parallel()
	table := NewTable(step, at(0))
	if points := table.Series(nil, at(step), Steps); len(points) != 0 {
		t.Errorf("before the first reports can have arrived: %v", points)
	}
	table.Add("a", at(2*step+step/2), Activity{Appends: 300, During: step})
	table.Add("a", at(4*step), Activity{Appends: 15}) // in no time
	want := []float64{0, 10, 10, 1, 0}
	points := table.Series([]string{"a"}, at(7*step), Steps)
	if len(points) != len(want) {
		t.Fatal(points)
	}
	for i, p := range points {
		if p.Appends != want[i] {
			t.Errorf("step %d: %+v", i, p)
		}
	}
}

// A lag holds until the next report. Without one it grows, unless the store had everything.
func TestLag(t *testing.T) {
	t.Parallel()
	table := NewTable(step, at(0))
	table.AddLag("idle", at(step+1), 0)
	table.AddLag("lost", at(step+1), time.Second)
	table.AddLag("lost", at(2*step-1), 2*time.Second)
	table.AddLag("lost", at(step), time.Hour) // an older report
	points := table.Series([]string{"idle", "lost"}, at(10*step), Steps)
	if points[0].HasLag || points[1].Lag != 2*time.Second || points[3].Lag != 2*time.Second || points[7].Lag.Round(time.Second) != 2*time.Second+6*step {
		t.Errorf("%+v", points)
	}
	table.Expire(at(24*time.Hour), all)
	if p := table.Series([]string{"idle"}, at(24*time.Hour), Steps)[0]; !p.HasLag || p.Lag != 0 {
		t.Errorf("a day later: %+v", p)
	}
}

func TestBounds(t *testing.T) {
	t.Parallel()
	table := NewTable(step, at(0))
	for i := range 10 * maxSamples {
		table.Add("busy", at(time.Duration(i)), Activity{Appends: 1})
		table.AddLag("busy", at(time.Duration(i)*step), time.Second)
	}
	for i := range MaxLogs + 10 {
		table.Add(strconv.Itoa(i), at(0), Activity{Appends: 1})
		table.AddLag("more", at(0), 0)
	}
	if s := table.logs["busy"]; len(table.logs) != MaxLogs || len(s.spans) != maxSamples || len(s.lags) != maxSamples {
		t.Errorf("%d logs, %d and %d samples", len(table.logs), len(s.spans), len(s.lags))
	}
	if table.Expire(at(2*time.Hour), func(log string) bool { return log != "more" }); len(table.logs) != 1 {
		t.Errorf("%d logs are left", len(table.logs))
	}
}
