package hostpod

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

func mutations() []mutate.Mutation {
	one := func(rule, file, old, weakened string) mutate.Mutation {
		patch := mutate.Patch{File: "kubernetes/hostpod/" + file, Old: old, New: weakened}
		return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{patch}}
	}
	never := func(rule, file, condition string) mutate.Mutation {
		return one(rule, file, condition, "(false && "+condition+")")
	}
	return []mutate.Mutation{
		one("a successor gets a lost host's address", "podless.go", "if successor != \"\" {", "if false {"),
		never("two hosts can swap addresses", "podless.go", "s.waitsForAddress(h)"),
		never("a reinstalled node may have another host name", "podless.go", "s.hasOtherHost(node, h)"),
		one("a former daemon is given up", "podless.go", "if isUsed ||", "if true || isUsed ||"),
		one("a host that was given up may return", "invite.go", "_, i.Returns = all[asking.Name]", "_ = all"),
		one("a renamed host keeps its name", "enter.go", "cmp.Or(p.legacy.Host, p.host.Name)", "p.host.Name"),
		never("a dead node can be drained", "budget.go", "s.Logs.Unavailable == 0"),
		one("a drain waits for safety", "budget.go", `!s.hasSettled() || s.checkGuarded("") != nil`, "false"),
		one("the status settles before a drain", "budget.go", ">= settleTime", ">= 0"),
		one("a node without its agent can be drained", "budget.go", " && !h.lacksAgent", ""),
		one("a steward that is cut off has a deputy", "steward.go", " && !h.CutOff", ""),
		one("a node that stays out holds no upgrade up", "pod.go", "p.standAside(ctx)", "_ = p.standAside"),
		one("a release ends with the cluster's answers", "budget.go", "needed != closedToAll", "true"),
		one("an operator's maintenance keeps a host", "podless.go", "; !isOfDrain {", "; false && !isOfDrain {"),
		one("a turn yields to a drain", "turns.go", "return v.checkGuarded(p.host.Name)", "_ = v\n\treturn nil"),
		one("lost rights are no uninstall", "stop.go", "!stays && err == nil", "stays || err == nil"),
		one("an uninstall ends all pods", "stop.go", "!stays && err == nil", "false && stays"),
		one("a failed request is no shutdown", "stop.go", "errors.Is(unseen, errNoPod) ||", "unseen != nil ||"),
		one("a member without an agent still votes", "turns.go", "p.host.Name) == 0", "p.host.Name) >= 0"),
		never("an idle member yields to a maintenance", "turns.go", "isInMaintenance(s, h.Daemon)"),
		one("an idle member yields to a drained one", "turns.go", "; !hasGuards {", "; true || !hasGuards {"),
		one("idle members stop in turns", "turns.go", "err != nil || !votes", "true || !votes"),
		one("the next image comes first", "stop.go", "if image == p.self.Image() {", "if true {"),
		one("a deleted pod goes on working", "stop.go", "if err = p.keepUp(ctx); err == nil", "if err == nil"),
	}
}

// TestMutation takes each rule out, and expects the simulation to notice.
func TestMutation(t *testing.T) {
	mutate.Worlds{Test: "TestSim", Most: 2000}.Notice(t, "../..", mutations())
}
