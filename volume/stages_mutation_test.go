package volume

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// stageMutations lists the rules for several faults at once, which the simulation leaves out.
func stageMutations() []mutate.Mutation {
	one := func(rule, file, old, weak string) mutate.Mutation {
		return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{{File: "volume/" + file, Old: old, New: weak}}}
	}
	return []mutate.Mutation{
		one("a silent copy may have a staged block", "stageload.go", "l.silent = err", "l.corrupt = err"),
		one("an unreadable stage may return", "stageload.go", "l.withheld = err", "l.corrupt = err"),
		one("a stage that all copies lack may return", "stageload.go", "l.withheld = objects", "l.corrupt = objects"),
		one("a stage that one copy lacks may return", "stageload.go", "Is(err, staging.", "Is(nil, staging."),
		one("a rebuild gets a stage from memory", "state.go", "set.MendStage = ", "_ = "),
	}
}

func TestMutationOfStages(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.run", "^TestStage(Is|That)"}}.Notice(t, "..", stageMutations())
}

func TestMutationsOfStagesFit(t *testing.T) {
	t.Parallel()
	for _, m := range stageMutations() {
		mutate.Fit(t, "..", m)
	}
}
