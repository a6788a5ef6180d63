package balance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/test/testseed"
)

// world has bins in racks and groups. An owner's items are in one group, and in different racks.
type world struct {
	Balancer
	bins        []Bin
	rack, group []int
	owners      []*owner
	in          [][]int // the owners of each bin's items
	moved       int64
}

type owner struct {
	bytes int64
	at    []int
	cost  int
}

func number(id string) int { n, _ := strconv.Atoi(id); return n }

func (w *world) addBin(capacity int64, weight float64, rack, group int) {
	w.bins = append(w.bins, Bin{ID: strconv.Itoa(len(w.bins)), Capacity: capacity, Weight: weight})
	w.rack, w.group, w.in = append(w.rack, rack), append(w.group, group), append(w.in, nil)
}

// equalBins returns n bins of 1000 bytes, each in a rack of its own.
func equalBins(n int) *world {
	w := &world{}
	for i := range n {
		w.addBin(1000, 1, i, 0)
	}
	return w
}

func (w *world) put(count int, bytes int64, at ...int) {
	for range count {
		for _, i := range at {
			w.bins[i].Used, w.in[i] = w.bins[i].Used+bytes, append(w.in[i], len(w.owners))
		}
		w.owners = append(w.owners, &owner{bytes: bytes, at: slices.Clone(at)})
	}
}

func (w *world) allows(o *owner, to int) bool {
	return w.group[to] == w.group[o.at[0]] && !slices.ContainsFunc(o.at, func(i int) bool { return w.rack[i] == w.rack[to] })
}

func (w *world) items(bin string) (all []Item) {
	for _, n := range w.in[number(bin)] {
		o := w.owners[n]
		it := Item{ID: strconv.Itoa(n), Bytes: o.bytes, Cost: func(to string) (int, bool) { return o.cost, w.allows(o, number(to)) }}
		for _, i := range o.at {
			if i != number(bin) {
				it.Partners = append(it.Partners, w.bins[i].ID)
			}
		}
		all = append(all, it)
	}
	return all
}

func (w *world) fill(i int) float64 {
	return float64(w.bins[i].Used) / float64(w.bins[i].Capacity) / w.bins[i].Weight
}

// step carries out one plan, and checks the promises about its moves.
func (w *world) step(t testing.TB) int {
	moves, involved := w.Plan(w.bins, w.items, Limits{Tolerance: 0.05, Moves: 4}, 0), map[int]bool{}
	for _, m := range moves {
		n, from, to := number(m.Item), number(m.From), number(m.To)
		o := w.owners[n]
		for _, i := range append([]int{to}, o.at...) {
			if involved[i] || w.bins[i].Busy || !w.allows(o, to) || len(moves) > 4 {
				t.Fatalf("%+v of %+v breaks a rule at bin %d", m, moves, i)
			}
			involved[i] = true
		}
		o.at[slices.Index(o.at, from)] = to
		w.in[from], w.in[to] = slices.DeleteFunc(w.in[from], func(k int) bool { return k == n }), append(w.in[to], n)
		w.bins[from].Used, w.bins[to].Used, w.moved = w.bins[from].Used-o.bytes, w.bins[to].Used+o.bytes, w.moved+o.bytes
		if w.fill(to) > w.fill(from)+1e-9 {
			t.Fatalf("%+v leaves its target fuller than its source", m)
		}
	}
	return len(moves)
}

func (w *world) settle(t testing.TB) {
	for rounds := 0; w.step(t) > 0 || len(w.searched) > 0; rounds++ {
		if rounds > 4*len(w.owners) {
			t.Fatal("balancing does not end")
		}
	}
}

func (w *world) deviation() (most float64) {
	r := newRound(w.bins, Limits{})
	for _, l := range r.levels {
		most = max(most, math.Abs(l.fill-r.mean))
	}
	return most
}

func TestBalancingEndsAndNeverSwings(t *testing.T) {
	t.Parallel()
	random, moves := rand.New(rand.NewPCG(testseed.New(t), 0)), 0
	for range 300 {
		w := &world{}
		for range 2 + random.IntN(12) {
			w.addBin(1000<<random.IntN(7), []float64{1, 1, 0.3, 2}[random.IntN(4)], random.IntN(6), random.IntN(5)/4)
		}
		for range random.IntN(100) {
			w.put(1, random.Int64N(10<<random.IntN(7)), random.Perm(len(w.bins))[:2]...)
		}
		w.bins[0].Busy = random.IntN(4) == 0
		for seen := map[string]bool{}; w.step(t) > 0; moves++ {
			state := fmt.Sprint(w.bins)
			if seen[state] || len(seen) > 4*len(w.owners) {
				t.Fatalf("after %d rounds: %s", len(seen), state)
			}
			seen[state] = true
		}
	}
	if moves < 1000 {
		t.Errorf("only %d rounds had moves", moves)
	}
}

// With 20 bins, no old bin is 5 points above the mean.
func TestNewBinGetsItsShare(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testseed.New(t), 0))
	for _, old := range []int{3, 20} {
		w := equalBins(old + 1)
		for range 20 {
			bytes := 5 + random.Int64N(20)
			for i := range old {
				w.put(1, bytes, i, (i+1)%old)
			}
		}
		if w.settle(t); w.deviation() > 0.05 || w.moved > w.bins[old].Used*12/10 {
			t.Errorf("%d bytes have moved: %v", w.moved, w.bins)
		}
	}
}

func TestWeightsScaleTheShares(t *testing.T) {
	t.Parallel()
	for _, scale := range []float64{0.1, 10} {
		w := equalBins(2)
		w.bins[0].Weight, w.bins[1].Weight = scale, 3*scale
		w.put(80, 10, 0)
		if w.settle(t); w.bins[0].Used != 220 { // its share is 200, and 5 points are 25 bytes
			t.Errorf("%v", w.bins)
		}
	}
}

func TestGroupAboveTheMeanIsBalanced(t *testing.T) {
	t.Parallel()
	w := equalBins(2)
	w.addBin(100_000, 1, 2, 1)
	w.put(80, 10, 0)
	if w.settle(t); w.bins[0].Used-w.bins[1].Used > 100 {
		t.Errorf("%v", w.bins)
	}
}

func TestDelayAndCost(t *testing.T) {
	t.Parallel()
	w := equalBins(2)
	w.put(4, 100, 0)
	w.owners[2].cost = -1
	plan := func(minute planner.Duration) []Move {
		return w.Plan(w.bins, w.items, Limits{Tolerance: 0.05, Delay: 10 * planner.Minute, Moves: 1}, minute*planner.Minute)
	}
	early := plan(0)
	w.bins[1].Used = 400
	early = append(early, plan(5)...)
	w.bins[1].Used = 0
	if early = slices.Concat(early, plan(6), plan(15)); len(early) > 0 {
		t.Errorf("before the delay: %v", early)
	}
	if got := plan(16); !slices.Equal(got, []Move{{Item: "2", From: "0", To: "1", Reason: planner.Balance}}) {
		t.Errorf("after the delay: %v", got)
	}
}

func TestImmovableItemsStarveNoOtherBin(t *testing.T) {
	t.Parallel()
	w := equalBins(2)
	w.addBin(1000, 1, 2, 1)
	w.put(maxChecks, 0, 2)
	w.put(1, 900, 2)
	w.put(8, 100, 0)
	if first, second := w.step(t), w.step(t); first != 0 || second != 1 {
		t.Errorf("the rounds have %d and %d moves", first, second)
	}
}
