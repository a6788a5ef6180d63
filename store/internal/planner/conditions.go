package planner

// conditions remembers since when each condition has held. A plan must call heldFor for every
// condition that holds; a condition for which it doesn't is forgotten.
type conditions struct {
	now  Duration
	last map[string]Duration // since when, as of the previous plan
	next map[string]Duration
}

func (s *conditions) begin(now Duration) {
	s.now, s.last, s.next = now, s.next, make(map[string]Duration, len(s.next))
}

// forget restarts the time of a condition, if it is called before heldFor.
func (s *conditions) forget(condition string) { delete(s.last, condition) }

// heldFor notes that the condition holds, and returns for how long it has held without a break.
func (s *conditions) heldFor(condition string) Duration {
	since, known := s.last[condition]
	if again, twice := s.next[condition]; twice {
		since, known = again, true
	}
	if !known {
		since = s.now
	}
	s.next[condition] = since
	return s.now - since
}

// had says whether the condition held in the previous plan.
func (s *conditions) had(condition string) bool { _, seen := s.last[condition]; return seen }

// has says whether the condition was noted in this plan.
func (s *conditions) has(condition string) bool { _, seen := s.next[condition]; return seen }
