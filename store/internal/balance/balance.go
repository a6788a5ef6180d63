package balance

import (
	"cmp"
	"math"
	"slices"

	"github.com/gravenio/graven/store/internal/planner"
)

const (
	// maxChecks bounds the time of a round: it begins no further source after so many pairs of an item and a target.
	maxChecks = 10_000
	// negligible is the fill below which an item is not worth a move.
	negligible = 1e-4
)

// Bin is a store disk or a pool. Its capacity and its weight are positive.
type Bin struct {
	ID             string
	Used, Capacity int64
	Weight         float64
	// Busy says that the bin takes part in a move or a repair.
	Busy bool
}

// Item is a copy or a replica that may move.
type Item struct {
	ID    string
	Owner string // its copy set or its log
	Bytes int64
	// Partners are the bins with the owner's other items. The move reads from them.
	Partners []string
	// Cost reports whether the placement rules allow the item in a bin. Items of lower cost move first.
	Cost func(to string) (cost int, allowed bool)
}

// Move is a move to start.
type Move struct {
	Item, Owner, From, To string
	Reason                planner.Reason
}

// Limits say when items move.
type Limits struct {
	Tolerance float64 // a share of the capacity
	Delay     planner.Duration
	Moves     int // the most that may start
}

// Balancer plans the moves between one set of bins. The zero value is ready for use.
type Balancer struct {
	since    map[string]planner.Duration // when each unbalanced bin became so
	searched map[search]bool             // in vain, since the last round that had time for all sources
}

// search is the search for a move from one source.
type search struct {
	source     string
	acrossMean bool
}

// level is a bin within a round.
type level struct {
	Bin
	share, fill float64 // the weighted capacity, and its used part
	due         bool    // unbalanced for the delay
}

// round is the state while one plan is made.
type round struct {
	Limits
	levels []level // the fullest first
	mean   float64
	busy   map[string]bool
	checks int
}

// Plan returns the moves to start. now is the reading of a monotonic clock. items returns the movable items of a bin.
func (b *Balancer) Plan(bins []Bin, items func(bin string) []Item, l Limits, now planner.Duration) (moves []Move) {
	r := newRound(bins, l)
	if !b.markDue(r, now) || l.Moves <= 0 {
		return nil
	}
	if b.searched == nil {
		b.searched = map[search]bool{}
	}
	for _, acrossMean := range []bool{true, false} {
		if !acrossMean && len(r.busy) > 0 {
			break
		}
		for i := range r.levels {
			from, s := &r.levels[i], search{r.levels[i].ID, acrossMean}
			if len(moves) == l.Moves || r.busy[from.ID] || b.searched[s] {
				continue
			}
			if r.checks >= maxChecks {
				return moves
			}
			if m, found := r.moveFrom(from, items, acrossMean); found {
				moves = append(moves, m)
			} else {
				b.searched[s] = true
			}
		}
	}
	clear(b.searched)
	return moves
}

func newRound(bins []Bin, l Limits) *round {
	r := &round{Limits: l, levels: make([]level, len(bins)), busy: map[string]bool{}}
	var used, capacity, weighted float64
	for _, b := range bins {
		used, capacity, weighted = used+float64(b.Used), capacity+float64(b.Capacity), weighted+float64(b.Capacity)*b.Weight
	}
	for i, b := range bins {
		share := float64(b.Capacity) * b.Weight * (capacity / weighted) // only the ratios of the weights count
		r.levels[i] = level{Bin: b, share: share, fill: float64(b.Used) / share}
		if b.Busy {
			r.busy[b.ID] = true
		}
	}
	r.mean = used / max(1, capacity)
	slices.SortFunc(r.levels, func(a, b level) int { return cmp.Or(cmp.Compare(b.fill, a.fill), cmp.Compare(a.ID, b.ID)) })
	return r
}

// Excess returns how many bytes must move, at least, until no bin is unbalanced.
func Excess(bins []Bin, tolerance float64) int64 {
	r := newRound(bins, Limits{})
	var above, below float64
	for _, l := range r.levels {
		above += max(0, l.fill-r.mean-tolerance) * l.share
		below += max(0, r.mean-tolerance-l.fill) * l.share
	}
	return int64(max(above, below))
}

// markDue marks the bins that have been unbalanced for the delay, and reports whether there are any.
func (b *Balancer) markDue(r *round, now planner.Duration) (some bool) {
	before := b.since
	b.since = map[string]planner.Duration{}
	for i := range r.levels {
		if l := &r.levels[i]; math.Abs(l.fill-r.mean) > r.Tolerance {
			since, known := before[l.ID]
			if !known {
				since = now
			}
			b.since[l.ID], l.due = since, now-since >= r.Delay
			some = some || l.due
		}
	}
	return some
}

// moveFrom finds a move to the emptiest bin that can take one of the source's items, and marks the move's bins as busy.
func (r *round) moveFrom(from *level, items func(string) []Item, acrossMean bool) (Move, bool) {
	var movable []Item
	listed := false
	for i := range slices.Backward(r.levels) {
		to := &r.levels[i]
		if acrossMean && (from.fill <= r.mean || to.fill >= r.mean) || !acrossMean && from.fill-to.fill <= 2*r.Tolerance {
			break
		}
		if r.busy[to.ID] || !from.due && !to.due {
			continue
		}
		if !listed {
			movable, listed = slices.DeleteFunc(items(from.ID), r.hasBusyPartner), true
		}
		if it := r.choose(movable, from, to); it != nil {
			for _, id := range append([]string{from.ID, to.ID}, it.Partners...) {
				r.busy[id] = true
			}
			return Move{Item: it.ID, Owner: it.Owner, From: from.ID, To: to.ID, Reason: planner.Balance}, true
		}
	}
	return Move{}, false
}

func (r *round) hasBusyPartner(it Item) bool {
	return slices.ContainsFunc(it.Partners, func(id string) bool { return r.busy[id] })
}

// choose returns the cheapest item that may move, or nil. Of several, it takes the item that brings a bin closest to the mean.
func (r *round) choose(items []Item, from, to *level) (best *Item) {
	ideal := min(math.Abs(from.fill-r.mean)*from.share, math.Abs(r.mean-to.fill)*to.share)
	var bestCost int
	var bestMiss float64
	r.checks += len(items)
	for i := range items {
		it := &items[i]
		overshoots := float64(to.Used+it.Bytes)/to.share > float64(from.Used-it.Bytes)/from.share
		if overshoots || float64(it.Bytes) < negligible*min(from.share, to.share) {
			continue
		}
		cost, allowed := it.Cost(to.ID)
		miss := math.Abs(float64(it.Bytes) - ideal)
		if allowed && (best == nil || cmp.Or(cmp.Compare(cost, bestCost), cmp.Compare(miss, bestMiss), cmp.Compare(it.ID, best.ID)) < 0) {
			best, bestCost, bestMiss = it, cost, miss
		}
	}
	return best
}
