package sim

import (
	"flag"
	"os"
	"testing"
	"testing/synctest"

	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

var (
	seeds = flag.Int("seeds", 0, "how many worlds to play; 0 for the usual number")
	first = flag.Uint64("seed", 0, "the first world; 0 for the usual one")
)

func TestSim(t *testing.T) { play(t, worlds(10, 500), small) }

// TestSimLarge plays some worlds with segments of true size.
func TestSimLarge(t *testing.T) { play(t, max(1, worlds(10, 500)/100), large) }

// TestSimSpread plays worlds whose store is copies on the disks of agents. Each takes seconds.
func TestSimSpread(t *testing.T) { play(t, worlds(1, 50), copied) }

// TestSimParts is TestSimSpread with volumes and clones that grow several parts.
func TestSimParts(t *testing.T) {
	if testing.Short() {
		t.Skip("one world takes seconds")
	}
	s := copied
	s.partBytes = 128 << 10
	play(t, worlds(1, 50), s)
}

// worlds returns how many to play: usually, or in a full test.
func worlds(usual, full int) int {
	switch {
	case *seeds > 0:
		return *seeds
	case os.Getenv("GRAVEN_FULL") != "":
		return full
	}
	return usual
}

func play(t *testing.T, n int, s scale) {
	t.Helper()
	seed := *first
	if seed == 0 {
		seed = testseed.New(t)
	}
	for seed := range mutate.Seeds(seed, n) {
		broken := ""
		synctest.Test(t, func(*testing.T) { broken = run(seed, s) })
		if broken != "" {
			t.Fatalf("seed %d: %s", seed, broken)
		}
	}
}
