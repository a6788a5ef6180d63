package volume

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// TestMutationOfConversions removes the rules that only a full store or a missing copy can show.
func TestMutationOfConversions(t *testing.T) {
	var all []mutate.Mutation
	for _, m := range []struct{ rule, old, weak string }{
		{"a conversion replaces only what it has stored", "err == nil {\n		c.m.Conv", "true {\n		c.m.Conv"},
		{"a conversion costs no redundancy", "return gc.degraded != nil && gc.degraded()", "return false"},
	} {
		patch := mutate.Patch{File: "volume/convert.go", Old: m.old, New: m.weak}
		all = append(all, mutate.Mutation{Rule: m.rule, Patches: []mutate.Patch{patch}})
	}
	const tests = "^Test(CompressionInASmallStore|BackgroundConvertsNothing)"
	mutate.Scenarios{Args: []string{"-test.run", tests}}.Notice(t, "..", all)
}
