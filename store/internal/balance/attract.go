package balance

// Attraction plans moves that have another purpose than balance. It allows only moves that the balancer has no reason to undo.
type Attraction struct {
	round  *round
	levels map[string]*level
}

// NewAttraction returns the planner for one round.
func NewAttraction(bins []Bin, tolerance float64) *Attraction {
	a := &Attraction{round: newRound(bins, Limits{Tolerance: tolerance}), levels: map[string]*level{}}
	for i := range a.round.levels {
		a.levels[a.round.levels[i].ID] = &a.round.levels[i]
	}
	return a
}

// Take chooses the fullest of the holders to give its item to a bin, and marks all these bins as busy. It returns false if
// one of them is busy, or if the target would become too full or the source too empty.
func (a *Attraction) Take(holders []string, bytes int64, target string) (source string, ok bool) {
	r, to := a.round, a.levels[target]
	var from *level
	for _, id := range holders {
		if r.busy[id] {
			return "", false
		}
		if l := a.levels[id]; l != nil && (from == nil || l.fill > from.fill) {
			from = l
		}
	}
	if from == nil || to == nil || r.busy[target] || float64(to.Used+bytes)/to.share > r.mean+r.Tolerance || float64(from.Used-bytes)/from.share < r.mean-r.Tolerance {
		return "", false
	}
	for _, id := range append([]string{target}, holders...) {
		r.busy[id] = true
	}
	return from.ID, true
}
