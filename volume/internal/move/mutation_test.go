package move

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

func one(rule, file, old, weak string) mutate.Mutation {
	return mutate.Mutation{
		Rule:    rule,
		Patches: []mutate.Patch{{File: "volume/internal/move/" + file, Old: old, New: weak}},
	}
}

func mutations() []mutate.Mutation {
	return []mutate.Mutation{
		one("a head names the other place when that one has everything", "fill.go", "f.compared && len(f.lacks) == 0 &&", "f.compared &&"),
		one("the other place is compared before a head names it", "fill.go", "f != nil && f.compared &&", "f != nil &&"),
		one("what the other place has not taken is copied", "put.go", "			f.lacks[n] = int64(len(p.b))\n", ""),
		one("from when a head may name the other place, it gets each object", "move.go", "		s.naming = true\n", ""),
		one("an object that was under way when a move began is stored in both places", "put.go", "		if target == nil {\n			continue\n		}\n", "		if target == nil {\n			return nil\n		}\n"),
		one("the newest head says which place counts", "move.go", "	case len(named) == 0:\n		i = 0\n", "	case true:\n		i = 0\n"),
		one("a place is given up in the record before it is emptied", "leave.go", "return s.opts.Arrived(ctx, to) }) {", "_ = s.opts.Arrived(ctx, to); return nil }) {"),
	}
}

// TestMutation removes the rules one at a time and expects the simulation to notice.
func TestMutation(t *testing.T) {
	mutate.Worlds{Test: "TestSim", Most: 20000}.Notice(t, "../../..", mutations())
}

// rareMutations lists rules that matter in only one of thousands of random worlds.
func rareMutations() []mutate.Mutation {
	return []mutate.Mutation{
		one("without a head, the place that counts gets what only the other one has", "unite.go", "			if _, ok := has[best][n]; ok {", "			if _, ok := has[best][n]; ok || n.Number.Number%2 == 0 {"),
	}
}

// TestRareMutation expects a scenario to notice when one of these is removed.
func TestRareMutation(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.run", "^TestPlacesAreUnitedWithoutAHead$"}}.Notice(t, "../../..",
		rareMutations())
}

// TestMutationsFit fails when a rule has moved.
func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range append(mutations(), rareMutations()...) {
		mutate.Fit(t, "../../..", m)
	}
}
