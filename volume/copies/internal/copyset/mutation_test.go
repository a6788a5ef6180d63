package copyset

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

func one(rule, file, old, weak string) mutate.Mutation {
	return mutate.Mutation{
		Rule:    rule,
		Patches: []mutate.Patch{{File: "volume/copies/internal/copyset/" + file, Old: old, New: weak}},
	}
}

func mutations() []mutate.Mutation {
	return []mutate.Mutation{
		one("a PUT succeeds when each copy that lacks the object is incomplete", "put.go", "case m.Complete || m.claimed:", "case m.claimed:"),
		one("a copy that may be called complete late counts as one that is", "put.go", "case m.Complete || m.claimed:", "case m.Complete:"),
		one("copies are asked again before another one is called incomplete", "put.go", "		delete(p.has, id)\n", "		_ = p\n"),
		one("a copy is compared before it is complete", "copyset.go", "m.compared && len(m.lacks) == 0 {", "len(m.lacks) == 0 {"),
		one("a head names a copy that may be complete", "copyset.go", "m.Complete || m.mayBeComplete() ||", "m.Complete ||"),
		one("only complete copies delete", "copyset.go", "if s.copies[id].Complete {", "if true {"),
		one("copies that the record lacks are found by the newest head", "copyset.go", "return named, unknown", "return named, nil"),
		one("an object is absent if all copies say so", "copyset.go", "if !lack[id] {", "if !lack[id] && len(lack) == 0 {"),
	}
}

// TestMutation removes the rules one at a time and expects the simulation to notice.
func TestMutation(t *testing.T) {
	mutate.Worlds{Test: "TestSim", Most: 20000}.Notice(t, "../../../..", mutations())
}

// rareMutations lists rules that matter only when a restore of etcd meets other faults, which random worlds seldom play.
func rareMutations() []mutate.Mutation {
	return []mutate.Mutation{
		one("a copy is complete only when a head names it", "fill.go", "m.compared && m.named && !m.left", "m.compared && !m.left"),
		one("a copy that the next head leaves out is not complete", "fill.go", "m.named && !m.left", "m.named"),
		one("a copy goes only when a head names enough others", "fill.go", "m.Complete && m.named && len(m.lacks) == 0", "m.Complete && len(m.lacks) == 0"),
		one("a copy goes only when the others lack nothing", "fill.go", "m.named && len(m.lacks) == 0 && intact(o)", "m.named && intact(o)"),
		one("a copy goes only when as many others remain as are wanted", "fill.go", ">= s.Wanted()", ">= Wanted"),
		one("a copy that may be complete survives a restore", "copyset.go", "s.known = append(s.known, id)", "_ = id"),
		one("a head names the copies that a restored record lacks", "copyset.go", "len(s.Complete()) == 0 && len(s.known) > 0", "false"),
	}
}

// TestRareMutation expects the scenarios to notice when one of these is removed.
func TestRareMutation(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.skip", "Mutation|^TestSim$"}}.Notice(t, "../../../..", rareMutations())
}

// TestMutationsFit fails when a rule has moved.
func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range append(mutations(), rareMutations()...) {
		mutate.Fit(t, "../../../..", m)
	}
}
