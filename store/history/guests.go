package history

import (
	"slices"
	"time"
)

// GuestActivity is the requests that a volume's gateway has answered during an interval.
type GuestActivity struct {
	Reads, Writes, ReadBytes, WrittenBytes int64
	ReadTime, WriteTime                    time.Duration // the sums over the requests
	Throttled                              time.Duration // in which a request waited for a limit
	During                                 time.Duration
}

// GuestRates is the load of one or more guests.
type GuestRates struct {
	Reads, Writes, ReadBytes, WrittenBytes float64 // per second
	ReadLatency, WriteLatency              time.Duration
	Throttled                              float64 // the share of the time
}

// IOPS returns the reads and writes a second.
func (r GuestRates) IOPS() float64 { return r.Reads + r.Writes }

func mean(seconds, requests float64) time.Duration {
	if requests == 0 {
		return 0
	}
	return time.Duration(seconds / requests * float64(time.Second))
}

// guestSums is a GuestActivity in less memory. Its times are seconds.
type guestSums struct{ reads, writes, readBytes, writtenBytes, readTime, writeTime, throttled float32 }

func (a GuestActivity) sums() guestSums {
	return guestSums{
		float32(a.Reads), float32(a.Writes), float32(a.ReadBytes), float32(a.WrittenBytes),
		float32(a.ReadTime.Seconds()), float32(a.WriteTime.Seconds()), float32(min(a.Throttled, a.During).Seconds()),
	}
}

func (s *guestSums) add(more guestSums, share float32) {
	s.reads += share * more.reads
	s.writes += share * more.writes
	s.readBytes += share * more.readBytes
	s.writtenBytes += share * more.writtenBytes
	s.readTime += share * more.readTime
	s.writeTime += share * more.writeTime
	s.throttled += share * more.throttled
}

func (s *guestSums) rates(during time.Duration) GuestRates {
	per := func(n float32) float64 { return float64(n) / during.Seconds() }
	return GuestRates{
		Reads: per(s.reads), Writes: per(s.writes), ReadBytes: per(s.readBytes), WrittenBytes: per(s.writtenBytes),
		ReadLatency:  mean(float64(s.readTime), float64(s.reads)),
		WriteLatency: mean(float64(s.writeTime), float64(s.writes)),
		Throttled:    per(s.throttled),
	}
}

// guestReport is an activity between two times since the table's start.
type guestReport struct {
	guestSums
	from, to time.Duration
}

// guestSteps has the steps with any activity, the oldest first.
type guestSteps []guestStep

type guestStep struct {
	guestSums
	number int32
}

func (g *guestSteps) find(number int) (int, bool) {
	return slices.BinarySearchFunc(*g, number, func(s guestStep, n int) int { return int(s.number) - n })
}

// add spreads a report over the steps that it overlaps.
func (g *guestSteps) add(r guestReport, step time.Duration) {
	for n := max(0, r.from/step, r.to/step-maxSamples); n*step < r.to; n++ {
		i, found := g.find(int(n))
		if !found {
			*g = slices.Insert(*g, i, guestStep{number: int32(n)})
		}
		(*g)[i].add(r.guestSums, float32(min(r.to, (n+1)*step)-max(r.from, n*step))/float32(r.to-r.from))
	}
}

func (g *guestSteps) expire(oldest int) {
	i, _ := g.find(oldest)
	if *g = (*g)[i:]; len(*g) == 0 {
		*g = nil
	}
}

func (g *guestSteps) addTo(sums []sum, first int) {
	from, _ := g.find(first)
	to, _ := g.find(first + len(sums))
	for _, s := range (*g)[from:to] {
		sums[int(s.number)-first].guest.add(s.guestSums, 1)
	}
}

func (t *Table) reportOf(end time.Time, a GuestActivity) guestReport {
	to := end.Sub(t.begun)
	return guestReport{a.sums(), to - max(a.During, time.Millisecond), to}
}

// AddGuest adds a guest's requests during the interval that ends at end to the series of its volume's log.
func (t *Table) AddGuest(log string, end time.Time, a GuestActivity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.reportOf(end, a)
	t.guests.add(r, t.step)
	if s := t.of(log); s != nil {
		s.guest.add(r, t.step)
	}
}

// SetNewest makes an activity the result of Newest, unless the table has an activity that began later.
func (t *Table) SetNewest(log string, end time.Time, a GuestActivity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s, r := t.of(log), t.reportOf(end, a); s != nil && (!t.isFresh(s.newest, end) || r.from >= s.newest.from) {
		s.newest = r
	}
}

func (t *Table) isFresh(r guestReport, now time.Time) bool {
	return r.to > r.from && now.Sub(t.begun)-r.to <= freshSteps*max(t.step, min(r.to-r.from, time.Minute))
}

// Newest returns a guest's rates without the delay of a series; zero if reports have ceased.
func (t *Table) Newest(log string, now time.Time) GuestRates {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.logs[log]; s != nil && t.isFresh(s.newest, now) {
		return s.newest.rates(s.newest.to - s.newest.from)
	}
	return GuestRates{}
}
