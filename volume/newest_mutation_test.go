package volume

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// lookupMutations removes the rules by which stored checkpoints decide what is kept.
func lookupMutations() (all []mutate.Mutation) {
	const search = "internal/lookup/search.go"
	for _, m := range []struct{ rule, file, old, weak string }{
		{"only a second copy proves a commit", search, "n.Kind == format.KindCopy", "true"},
		{"a map is no checkpoint", search, "case top.MapOnly:", "case false:"},
		{"one lost copy is no loss", "internal/lookup/read.go", "case IsLost(err, r.Lost):", "case true:"},
		{"an unread map keeps what it may need", "internal/needs/deleted.go", "Number() <= last", "Number() < last"},
	} {
		patch := mutate.Patch{File: "volume/" + m.file, Old: m.old, New: m.weak}
		all = append(all, mutate.Mutation{Rule: m.rule, Patches: []mutate.Patch{patch}})
	}
	return all
}

func TestMutationOfLookup(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.run", "^Test(WhichCheckpoint|Prune)"}}.Notice(t, "..", lookupMutations())
}
