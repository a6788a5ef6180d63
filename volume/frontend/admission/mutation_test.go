package admission

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

func without(rule, file, old, weak string) mutate.Mutation {
	patch := mutate.Patch{File: "volume/frontend/admission/" + file, Old: old, New: weak}
	return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{patch}}
}

// lateWrites lists the rules without which a shared disk is not linearizable.
func lateWrites() []mutate.Mutation {
	return []mutate.Mutation{
		without("a client has one connection", "client.go", "former.visitor.Disconnect()", ""),
		without("a handshake waits for begun writes", "session.go", "err := s.Settle(ctx); err != nil", "err := ctx.Err(); err != nil"),
		without("a fenced gateway answers no read", "session.go", "s.alone.Store(!g.roster.Shared)", "s.alone.Store(true)"),
		{Rule: "an evicted client is refused", Patches: slices.Concat(
			without("", "session.go", "s.visitor.Refuse()", "").Patches, without("", "session.go", "s.writes.Store(false)", "").Patches)},
		without("an eviction waits for begun writes", "gate.go", "return now, g.volume.Settle(ctx)", "return now, ctx.Err()"),
		// The log and the cluster software follow these rules, so the test's substitutes for them are weakened.
		without("a new gateway fences the former one", "world_test.go", "g != g.gateways[len(g.gateways)-1] {", "false {"),
		without("a node is fenced by its eviction", "gate_test.go", "return w.change(roster.Evict, fmt.Sprint(client))", "return nil"),
	}
}

func oneClient() []mutate.Mutation {
	return []mutate.Mutation{
		without("a fenced gateway completes no handshake", "session.go", "err := s.Confirm(ctx)", "err := ctx.Err()"),
		without("only a disconnect in order releases the disk", "client.go", "case !inOrder:", "case false:"),
		without("a second program does not release the disk", "client.go", "case c.ousted > 0:", "case false:"),
		without("a client with a lost connection stays dormant", "client.go", "case !c.lost:", "case true:"),
		without("a writer that closes a connection may be a second program", "client.go", "c.ousted > s.ousted, 0", "false, 0"),
		without("a new gateway counts all connections as lost", "gate.go", "former gateway\n\t\tg.clients[name] = &client{lost: true}", "former gateway\n\t\tg.clients[name] = &client{}"),
		without("a refused guest gets errors", "session.go",
			"(state.IsRefused() || mismatch != nil) && s.visitor.Reconnects", "false"),
		without("a write outdates the dormant clients", "session.go", "before.MayWrite(s.name) && g.roster.MayWrite(s.name)", "true"),
		without("a new connection outdates a leave", "session.go", "c.doubted == g.roster.Number", "false"),
		without("a joining client's write is recorded first", "session.go", "!s.writes.Load(); {", "false; {"),
	}
}

func mappings() []mutate.Mutation {
	return []mutate.Mutation{
		without("an ended mapping is refused", "session.go", "if s.mismatch(r) != nil {", "if false {"),
		without("a handshake compares the mapping", "session.go", "case mismatch != nil:", "case false:"),
		without("a mapped name takes no plain client", "mapping.go", "r.MappingOf(s.name).ID == s.mapping:",
			`r.MappingOf(s.name).ID == s.mapping, s.mapping == "":`),
		without("the end of a path ends no mapping", "session.go", `inOrder && s.mapping == ""`, "inOrder"),
		without("an earlier leave ends no mapping", "gate.go", ` || r.MappingOf(name).ID != ""`, ""),
		without("a lagging gate asks the control plane", "mapping.go", "g.Obey(now)", "_ = now"),
		without("a fenced gateway names no size", "mapping.go", "g.volume.Confirm(ctx)", "ctx.Err()"),
	}
}

func TestMutationOfMappings(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.run", "^TestMapp"}}.Notice(t, "../../..", mappings())
}

func TestMutationOfLateWrites(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.run", "Linearizable", "-test.count", "5", "-test.failfast"}}.Notice(t, "../../..", lateWrites())
}

func TestMutationOfOneClient(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.skip", "Mutation|Linearizable"}}.Notice(t, "../../..", oneClient())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range slices.Concat(lateWrites(), oneClient(), mappings()) {
		mutate.Fit(t, "../../..", m)
	}
}
