package mirror

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// mutations lists rules that matter only when a disk fails between two requests, which the random worlds of volume/sim seldom play.
func mutations() []mutate.Mutation {
	one := func(rule, file, old, weak string) mutate.Mutation {
		return mutate.Mutation{
			Rule:    rule,
			Patches: []mutate.Patch{{File: "volume/copies/mirror/" + file, Old: old, New: weak}},
		}
	}
	return []mutate.Mutation{
		one("copies are asked again before another one is called incomplete", "upload.go", "p.registry.set.Lost(p.name, id)", "_ = id"),
		one("a copy that counts is not made again", "member.go", "case seen || counts:", "case seen && counts:"),
		one("a removed copy is not made again", "member.go", "case m.unconfirmed.Load():", "case false:"),
		one("what an earlier disk had does not count", "auditor.go", "	if a.registry.members[m.id] != m {\n", "	if false {\n"),
		one("copies that the record lacks are adopted", "recovery.go", "if len(unknown) > 0 {", "if len(unknown) < 0 {"),
		one("a copy is measured against what the volume needs", "auditor.go", "a.addNeeded(wanted, has, needed)", "_ = has"),
		one("a needed object was not deleted, whatever a copy says", "salvager.go", "needed != nil && needed.Keeps(n) {", "needed != nil && false {"),
		one("the copies that stay are compared before another one goes", "auditor.go", "_, err := a.compare(a.ctx, m, true)", "var err error"),
		one("no copy goes before the volume says what it needs", "reconciler.go", "if _, err := r.requirements.current(r.ctx); err != nil ||", "if"),
		one("an incomplete copy stays unless its place is needed", "policy.go", "hinders := p.wantsCopy() && ", "hinders := "),
		one("a stopped copy stays unless another one is intact", "backfill.go", "p.set.MayGiveUp(m.id, answers)", "answers != nil"),
		one("the log's replicas confirm the gateway", "registry_change.go", "len(c.Complete)+len(c.Remove) > 0 {\n\t\tif err := r.opts.Confirm", "false {\n\t\tif err := r.opts.Confirm"),
	}
}

// TestMutation expects the scenarios to notice when one of the rules is removed.
func TestMutation(t *testing.T) {
	scenarios := mutate.Scenarios{Args: []string{"-test.run", "^Test(CopyIs|NamedCopy|EtcdRestored|Lacking|FencedGateway)"}, TimeOut: "in vain"}
	scenarios.Notice(t, "../../..", mutations())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range mutations() {
		mutate.Fit(t, "../../..", m)
	}
}
