package schedule

import (
	"slices"
	"time"
)

// Kept says for each time whether the policy keeps its snapshot or its backup. Each count keeps the newest of
// that many periods, and one snapshot can serve several counts. The times may have any order.
func (s *Schedule) Kept(times []time.Time, now time.Time) []bool {
	kept := make([]bool, len(times))
	var past []int
	for i, t := range slices.Backward(times) {
		if kept[i] = IsFuture(t, now); !kept[i] {
			past = append(past, i)
		}
	}
	slices.SortStableFunc(past, func(a, b int) int { return times[b].Compare(times[a]) })
	keep := func(count int32, period func(i int) int64) {
		seen := map[int64]bool{}
		for _, i := range past {
			if p := period(i); len(seen) < int(count) && !seen[p] {
				seen[p], kept[i] = true, true
			}
		}
	}
	const hour, day = 3600, 24 * 3600
	keep(s.KeepLast, func(i int) int64 { return int64(i) })
	keep(s.KeepHourly, func(i int) int64 { return times[i].Unix() - s.wall(times[i])%hour })
	keep(s.KeepDaily, func(i int) int64 { return s.wall(times[i]) / day })
	keep(s.KeepWeekly, func(i int) int64 { return s.wall(times[i]) / (7 * day) })
	keep(s.KeepMonthly, func(i int) int64 {
		year, month, _ := times[i].In(s.zone).Date()
		return int64(12*year + int(month))
	})
	return kept
}

// KeptSnapshots is Kept for snapshots, of which a policy may keep fewer than of backups.
func (s *Schedule) KeptSnapshots(times []time.Time, now time.Time) []bool {
	kept := s.Kept(times, now)
	if s.KeepSnapshots == 0 {
		return kept
	}
	var past []int
	for i, t := range slices.Backward(times) {
		if kept[i] && !IsFuture(t, now) {
			past = append(past, i)
		}
	}
	slices.SortStableFunc(past, func(a, b int) int { return times[b].Compare(times[a]) })
	for _, i := range past[min(len(past), int(s.KeepSnapshots)):] {
		kept[i] = false
	}
	return kept
}
