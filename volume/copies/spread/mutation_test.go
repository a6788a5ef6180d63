package spread

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// mutations lists the rules that need a scripted scenario. Package volume/sim removes the others.
func mutations() []mutate.Mutation {
	one := func(rule, file, old, weak string) mutate.Mutation {
		return mutate.Mutation{
			Rule:    rule,
			Patches: []mutate.Patch{{File: "volume/copies/spread/" + file, Old: old, New: weak}},
		}
	}
	return []mutate.Mutation{
		one("nobody asks a pending part", "directory_learn.go", "r.Pending || ", ""),
		one("a reader needs a new list of parts", "directory_learn.go", "d.version(volume) != version", "false"),
		one("a reader needs a complete list of parts", "directory_learn.go", "return errUnlisted", "return nil"),
		one("a DELETE reaches strays", "write.go", "range from {", "range from[:1] {"),
		one("a listing covers all parts", "read.go", "\t\t})\n\t\tif err != nil {", "\t\t})\n\t\tif err != nil && false {"),
		one("a listing has each name once", "read.go", "visited[keyOf(n)] = true", ""),
		one("only a new list confirms a vanished copy", "part.go", "!c.Fresh", "true"),
		one("a repair asks the other parts", "part.go", "if other == p ||", "if true ||"),
		one("a copy that can't be listed may be needed", "part.go", "if !p.family.isSpread() || p.Survey(ctx) {", "if true {"),
		{Rule: "only a head names copies during an open", Patches: []mutate.Patch{
			{File: "volume/internal/move/move.go", Old: " || current == nil && len(named) > 0", New: ""},
		}},
	}
}

func TestMutation(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.skip", "Mutation"}}.Notice(t, "../../..", mutations())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range mutations() {
		mutate.Fit(t, "../../..", m)
	}
}
