package mutate

import (
	"fmt"
	"iter"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/gravenio/graven/test/testseed"
)

const (
	// seedsVariable has the first seed and the number of worlds that a simulation is to play.
	seedsVariable = "MUTATE_SEEDS"
	// playing begins the line that names the world which a simulation begins.
	playing = "playing seed "
	// violated is in each report of a broken promise.
	violated = "violated"
)

// Seeds yields n seeds from first on, for the worlds of a simulation. Under [Worlds.Notice] it yields the seeds that Notice has chosen.
func Seeds(first uint64, n int) iter.Seq[uint64] {
	_, err := fmt.Sscan(os.Getenv(seedsVariable), &first, &n)
	watched := err == nil
	return func(yield func(uint64) bool) {
		for i := range uint64(n) { //nolint:gosec // a number of worlds
			if watched {
				fmt.Fprintf(os.Stdout, "%s%d\n", playing, first+i)
			}
			if !yield(first + i) {
				return
			}
		}
	}
}

// Worlds is a simulation: a test that plays a random world for each of [Seeds], and ends with the word "violated" at the first broken promise.
type Worlds struct {
	Test string // its name
	Most uint64 // worlds in which a missing rule must break a promise
}

// Notice plays worlds without each rule until a promise is broken. A world that crashes counts for nothing. Then the true code must keep its promises in
// every world that any mutant has played. root is the module's folder.
func (w Worlds) Notice(t *testing.T, root string, all []Mutation) {
	t.Helper()
	program, first := buildUnlessShort(t, root, all), testseed.New(t)
	var mu sync.Mutex
	last := first
	t.Run("without", func(t *testing.T) {
		forEach(t, all, func(t *testing.T, rule string) {
			seed, broken, err := w.search(program.Without(t, rule), first)
			if err != nil {
				t.Fatalf("without the rule %q: %v", rule, err)
			}
			t.Logf("without the rule %q, in world %d of %d: %s", rule, seed-first+1, w.Most, broken)
			mu.Lock()
			defer mu.Unlock()
			last = max(last, seed)
		})
	})
	t.Run("control", func(t *testing.T) {
		if seed, out, err := w.play(program.Without(t, ""), first, last-first+1); err != nil || seed != last {
			t.Fatalf("with all rules, at seed %d of %d to %d: %v\n%s", seed, first, last, err, out)
		}
	})
}

// search returns the first world that breaks a promise, and the promise.
func (w Worlds) search(command func(...string) *exec.Cmd, first uint64) (seed uint64, broken string, err error) {
	const mostCrashes = 20
	end, crashes := first+w.Most, 0
	for ; first < end; first = seed + 1 {
		var out string
		if seed, out, err = w.play(command, first, end-first); err == nil {
			break
		}
		for line := range strings.Lines(out) {
			if strings.Contains(line, violated) && !strings.Contains(line, violated+"(") { // that is a function in a stack
				return seed, strings.TrimSpace(line), nil
			}
		}
		if crashes++; seed < first || crashes > mostCrashes || strings.Contains(out, "panic: test timed out") {
			return 0, "", fmt.Errorf("the simulation ended at seed %d without naming a promise: %w\n%s", seed, err, out)
		}
	}
	return 0, "", fmt.Errorf("no promise was broken in %d worlds, of which %d crashed", w.Most, crashes)
}

// play returns the last world that the simulation has begun, and what it has printed since.
func (w Worlds) play(command func(...string) *exec.Cmd, first, n uint64) (seed uint64, out string, err error) {
	cmd := command("-test.run=^"+w.Test+"$", limit)
	cmd.Env = append(cmd.Env, fmt.Sprint(seedsVariable, "=", first, " ", n))
	text, err := cmd.CombinedOutput()
	out = string(text)
	if i := strings.LastIndex(out, playing); i >= 0 {
		var number string
		number, out, _ = strings.Cut(out[i+len(playing):], "\n")
		seed, _ = strconv.ParseUint(number, 10, 64) // Seeds has printed it
	}
	return seed, out, err
}
