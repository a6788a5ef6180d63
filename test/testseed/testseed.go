package testseed

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

const (
	// fixed is the seed of make test and make test-all.
	fixed = 1
	// limit bounds fresh seeds, so that a test can count on from its seed without an overflow.
	limit = 1 << 40
)

// New returns the seed for a test, and writes it to the test's log.
func New(tb testing.TB) uint64 {
	tb.Helper()
	seed, err := choose()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Logf("seed %d; GRAVEN_SEED=%[1]d repeats it", seed)
	return seed
}

// ConfigureRapid sets the default of the flag -rapid.seed, for the property tests of a package. The library
// prints the seed of a failed test itself.
func ConfigureRapid() error {
	seed, err := choose()
	if err != nil {
		return err
	}
	return flag.Set("rapid.seed", strconv.FormatUint(seed, 10))
}

func choose() (uint64, error) {
	if text := os.Getenv("GRAVEN_SEED"); text != "" {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil || seed == 0 {
			return 0, fmt.Errorf("GRAVEN_SEED is %q; it must be a positive integer", text)
		}
		return seed, nil
	}
	if os.Getenv("GRAVEN_FULL") != "" {
		return 1 + rand.Uint64N(limit), nil
	}
	return fixed, nil
}
