package sim

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// patch weakens a rule at one place of the product's source.
type patch struct {
	file string // relative to the module
	old  string // stands in it exactly once
	new  string
}

// mutation is a rule, weakened wherever it is enforced.
type mutation struct {
	rule    string
	patches []patch
}

// mutationSeeds limits in how many random runs, besides the scenarios, a weakened rule must
// break a promise. The unweakened rules keep all promises in the same runs.
const mutationSeeds = 2000

// TestMutation removes the rules of append and open one at a time and expects the
// simulation to report a broken promise. A rule that can be removed without effect is
// redundant, or the simulation is too weak. The same program then runs the exhaustive
// search, for the rules that it covers.
func TestMutation(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a simulation for every rule")
	}
	var all []mutate.Mutation
	for _, m := range mutations() {
		all = append(all, m.exported())
	}
	program := mutate.Build(t, "../..", all)
	t.Run("true-rules", func(t *testing.T) {
		t.Parallel()
		command := program.Without(t, "")
		if broken := simulate(t, command, "(TestSim|TestHandover|TestLeases)"); broken != "" {
			t.Fatal(broken)
		}
		if !raced {
			return // this run's own TestExhaustive has the whole depth
		}
		if broken := play(t, command, "-test.run", "^TestExhaustive$"); broken != "" {
			t.Fatal(broken)
		}
	})
	for _, m := range mutations() {
		t.Run(strings.ReplaceAll(m.rule, " ", "-"), func(t *testing.T) {
			t.Parallel()
			command := program.Without(t, m.rule)
			t.Run("simulation", func(t *testing.T) {
				expectBroken(t, m.rule, simulate(t, command, m.randomTest()))
			})
			if search := searchFor(m.rule); search != "" {
				t.Run("search", func(t *testing.T) {
					expectBroken(t, m.rule, play(t, command, "-test.run", "^TestExhaustive$/^"+search+"$"))
				})
			}
		})
	}
}

// expectBroken fails unless the run without a rule broke one of the promises.
func expectBroken(t *testing.T, rule, broken string) {
	t.Helper()
	if broken == "" {
		t.Fatalf("without the rule %q all promises were kept", rule)
	}
	t.Logf("without the rule %q: %s", rule, broken)
	if !regexp.MustCompile(`: (I[1-7]|liveness) violated`).MatchString(broken) {
		t.Error("that is none of the promises")
	}
}

// simulate runs the scenarios, then random runs. It returns the violation that they find, or
// "".
func simulate(t *testing.T, command func(...string) *exec.Cmd, random string) string {
	if broken := play(t, command, "-test.run", "^TestScenario$"); broken != "" {
		return broken
	}
	return play(t, command, "-test.run", "^"+random+"$", "-seeds", fmt.Sprint(mutationSeeds))
}

// randomTest returns the test whose random runs need the rule.
func (m mutation) randomTest() string {
	if regexp.MustCompile("handover|announcement|origin").MatchString(m.rule) {
		return "TestHandover"
	}
	if strings.Contains(m.rule, "promise") {
		return "TestLeases"
	}
	return "TestSim"
}

// exported returns the mutation as package mutate has it.
func (m mutation) exported() mutate.Mutation {
	out := mutate.Mutation{Rule: m.rule}
	for _, p := range m.patches {
		out.Patches = append(out.Patches, mutate.Patch{File: p.file, Old: p.old, New: p.new})
	}
	return out
}

// play runs a part of the simulation and returns the violation that it finds, or "". If there
// are several, it prefers one that is not of liveness.
func play(t *testing.T, command func(...string) *exec.Cmd, args ...string) string {
	out, err := command(append(args, "-quiet", "-test.timeout", "5m")...).CombinedOutput()
	if err == nil {
		return ""
	}
	broken := ""
	for line := range strings.Lines(string(out)) {
		if strings.Contains(line, "violated") && (broken == "" || strings.Contains(broken, ": liveness violated")) {
			broken = strings.TrimSpace(line)
		}
	}
	if broken != "" {
		return broken
	}
	t.Fatalf("the mutated simulation ended without naming an invariant: %v\n%s", err, out)
	return ""
}

// TestMutationsFit reports quickly, also in short tests, which patches no longer match the
// source.
func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range mutations() {
		mutate.Fit(t, "../..", m.exported())
	}
}
