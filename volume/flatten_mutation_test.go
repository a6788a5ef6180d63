package volume

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// flattenMutations removes the invariants that flatten.go lists.
func flattenMutations() (all []mutate.Mutation) {
	for _, m := range []struct{ rule, file, old, weak string }{
		{"a copy is stored before a checkpoint names it", "flatten.go", "if errs[i] != nil {", "if errs[i] != nil && ctx.Err() != nil {"},
		{"sweeps spare the copies", "internal/needs/needs.go", "|| isCopy(n)", "|| false && isCopy(n)"},
		{
			"the last object is copied first", "internal/layout/flatten.go",
			"for i := len(l.top.Objects) - 1; i >= 0; i-- {", "for i := range l.top.Objects {",
		},
		{"an object that no map needs is not read", "flatten.go", "needed[s.First] == 0 || ", ""},
		{"the oldest map says what is needed", "flattensurvey.go", "len(top.Snapshots) == 0", "true"},
		{"only an intact object is copied", "flatten.go", "!format.IsAsBuilt(b, o.Name)", "false"},
		{"a volume with clones is not flattened", "flatten.go", "len(s.Holders) > 0", "false"},
	} {
		all = append(all, mutate.Mutation{Rule: m.rule, Patches: []mutate.Patch{{File: "volume/" + m.file, Old: m.old, New: m.weak}}})
	}
	return all
}

// TestMutationOfFlatten expects the scenarios to notice when one of the rules is removed.
func TestMutationOfFlatten(t *testing.T) {
	const slow = "BetweenCrashes|AtRandom" // each mutant would run them to their end, and the other scenarios notice every mutant
	mutate.Scenarios{Args: []string{"-test.run", "^Test(Flatten|SweepDuringFlatten)", "-test.skip", slow}}.Notice(t, "..", flattenMutations())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range append(flattenMutations(), lookupMutations()...) {
		mutate.Fit(t, "..", m)
	}
}
