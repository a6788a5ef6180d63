package mutate

import (
	"slices"
	"strings"
	"testing"
)

// Notice runs the tests of the current folder without each of the rules, with the arguments play. They have to fail, and one of the signs has to be in a line
// of their output: it tells that a promise was broken. root is the module's folder.
func Notice(t *testing.T, root string, all []Mutation, play []string, signs ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip("runs a simulation for every rule")
	}
	args := slices.Concat(play, []string{"-test.timeout", "10m", "-test.failfast"})
	program := Build(t, root, all)
	for _, m := range all {
		t.Run(strings.ReplaceAll(m.Rule, " ", "-"), func(t *testing.T) {
			t.Parallel()
			out, err := program.Without(t, m.Rule)(args...).CombinedOutput()
			if err == nil {
				t.Fatalf("without the rule %q nothing was noticed", m.Rule)
			}
			for line := range strings.Lines(string(out)) {
				if slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(line, sign) }) {
					t.Logf("without the rule %q: %s", m.Rule, strings.TrimSpace(line))
					return
				}
			}
			t.Fatalf("the simulation ended without naming a promise: %v\n%s", err, out)
		})
	}
}
