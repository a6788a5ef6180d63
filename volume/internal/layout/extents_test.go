package layout

import (
	"math/rand/v2"
	"testing"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
)

// The map is compared with an array after random changes.
func TestExtents(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	const size = 64
	var m extents[format.Ref]
	var want [size]format.Ref
	known := [size]bool{}
	for step := range 5000 {
		place := rng.Uint64N(size)
		blocks := 1 + rng.Uint64N(min(size-place, 12))
		if rng.IntN(4) == 0 {
			odd := func(r format.Ref) bool { return r.Number()%2 == 1 }
			m.replace(place, blocks, odd)
			for i := place; i < place+blocks; i++ {
				known[i] = known[i] && !odd(want[i])
			}
		} else {
			at := format.SegmentRef(uint64(step+1), 0)
			if rng.IntN(5) == 0 {
				at = format.Hole
			}
			m.set(place, blocks, at)
			for i := range blocks {
				want[place+i], known[place+i] = at.Plus(i), true
			}
		}
		data := uint64(0)
		for i := range want {
			if known[i] && !want[i].Empty() {
				data++
			}
		}
		if m.data != data {
			t.Fatalf("step %d: %d blocks have data, want %d", step, m.data, data)
		}
		from := rng.Uint64N(size)
		next, n := from, 1+rng.Uint64N(size-from)
		m.visit(from, n, func(place, blocks uint64, at format.Ref, ok bool) {
			if place != next || blocks == 0 {
				t.Fatalf("step %d: place %d visited after %d", step, place, next)
			}
			for i := range blocks {
				if known[place+i] != ok || ok && want[place+i] != at.Plus(i) {
					t.Fatalf("step %d: block %d is %v, %v; want %v, %v", step, place+i, at.Plus(i), ok, want[place+i], known[place+i])
				}
			}
			next += blocks
		})
		if next != from+n {
			t.Fatalf("step %d: visited up to %d, want %d", step, next, from+n)
		}
	}
}
