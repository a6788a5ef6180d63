package schedule

import (
	"hash/fnv"
	"sort"
	"time"
)

const (
	// maxDelay limits how long after its slot's start a volume has its turn.
	maxDelay = 10 * time.Minute
	// skew is how far the clock of another server may be ahead.
	skew = time.Minute
	// firstMonday is the start of the first week, from the Unix epoch.
	firstMonday = 4 * Day
)

// IsFuture reports whether a wrong clock has produced a time.
func IsFuture(t, now time.Time) bool { return t.After(now.Add(skew)) }

// wall returns the seconds since the first Monday by the zone's clocks.
func (s *Schedule) wall(t time.Time) int64 {
	_, offset := t.In(s.zone).Zone()
	return t.Add(-firstMonday).Unix() + int64(offset)
}

// slot numbers the policy's intervals. Intervals below a day follow the zone's standard time, and so have one length.
func (s *Schedule) slot(t time.Time) int64 {
	seconds := s.wall(t)
	if s.Every < Day {
		_, january := time.Date(t.UTC().Year(), time.January, 1, 0, 0, 0, 0, s.zone).Zone()
		_, july := time.Date(t.UTC().Year(), time.July, 1, 0, 0, 0, 0, s.zone).Zone()
		seconds = t.Add(-firstMonday).Unix() + int64(min(january, july))
	}
	return (seconds - int64(s.at.Seconds())) / s.EverySeconds
}

// delay spreads the volumes of a policy over the start of each slot.
func (s *Schedule) delay(subject string) time.Duration {
	h := fnv.New32a()
	_, _ = h.Write([]byte(subject)) // a hash never fails
	return time.Duration(h.Sum32()%uint32(min(maxDelay, s.Every/2).Seconds())) * time.Second
}

// IsDue reports whether a volume needs a snapshot. subject is its ID, or that of its group. newest is zero for none.
func (s *Schedule) IsDue(subject string, newest, now time.Time) bool {
	return s.slot(now.Add(-s.delay(subject))) > s.slot(newest)
}

// Next returns the first second, from now on, at which IsDue holds.
func (s *Schedule) Next(subject string, newest, now time.Time) time.Time {
	after := func(seconds int) time.Time {
		return now.Truncate(time.Second).Add(time.Duration(seconds) * time.Second)
	}
	isDue := func(seconds int) bool { return s.IsDue(subject, newest, after(seconds)) }
	found := sort.Search(int((s.Every + 2*Day).Seconds()), isDue)
	const hour = 3600
	if found >= hour && isDue(found-hour) { // the clocks were set back, so that time of day occurs twice
		found -= hour
	}
	return after(found)
}

// Patience returns the age at which the newest snapshot or backup is late.
func (s *Schedule) Patience() time.Duration { return s.Every*3/2 + min(5*time.Minute, 5*s.Every) }
