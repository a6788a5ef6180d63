package layout

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
)

// An open finds what the gateway before had put together extent by extent.
func TestOverlay(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	random := rand.New(rand.NewPCG(seed, 0))
	pieces := func(y *layer) (all []refPiece) {
		y.all(func(place, blocks uint64, ref format.Ref) bool {
			all = append(all, refPiece{place, blocks, ref})
			return true
		})
		return all
	}
	for range 500 {
		var want, got layer
		segments := make([]Directory, random.IntN(12))
		for i := range segments {
			for place, index := random.Uint64N(50), 0; place < 200; {
				e := format.Extent{Place: place, Blocks: 1 + random.Uint32N(1<<random.IntN(7))}
				if random.IntN(4) > 0 {
					e.Ref, index = format.SegmentRef(uint64(i+1), index), index+int(e.Blocks)
				}
				segments[i].Extents, place = append(segments[i].Extents, e), e.End()+random.Uint64N(1<<random.IntN(6))
				want.set(e.Place, uint64(e.Blocks), e.Ref)
			}
		}
		if got.load(segments); !slices.Equal(pieces(&got), pieces(&want)) || got.data != want.data || got.blocks != want.blocks {
			t.Fatalf("seed %d: %v, want %v", seed, pieces(&got), pieces(&want))
		}
	}
}
