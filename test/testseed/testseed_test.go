package testseed

import (
	"flag"
	"testing"
)

// rapidSeed stands for the flag that the library registers.
var rapidSeed = flag.Uint64("rapid.seed", 0, "")

func TestSeeds(t *testing.T) {
	t.Setenv("GRAVEN_FULL", "")
	t.Setenv("GRAVEN_SEED", "")
	if a, b := New(t), New(t); a != b || a == 0 {
		t.Errorf("seeds %d and %d by default, want one seed that is not 0", a, b)
	}
	t.Setenv("GRAVEN_FULL", "1")
	if a, b := New(t), New(t); a == b {
		t.Errorf("seed %d twice under GRAVEN_FULL", a)
	}
	t.Setenv("GRAVEN_SEED", "42")
	if got := New(t); got != 42 {
		t.Errorf("seed %d under GRAVEN_SEED=42", got)
	}
	if err := ConfigureRapid(); err != nil || *rapidSeed != 42 {
		t.Errorf("-rapid.seed is %d under GRAVEN_SEED=42: %v", *rapidSeed, err)
	}
	for _, bad := range []string{"0", "-1", "soon"} {
		t.Setenv("GRAVEN_SEED", bad)
		if seed, err := choose(); err == nil {
			t.Errorf("GRAVEN_SEED=%s gives seed %d, want an error", bad, seed)
		}
	}
}
