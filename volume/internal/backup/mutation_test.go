package backup

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/test/mutate"
)

func mutations() []mutate.Mutation {
	rule := func(name, file string, pairs ...string) mutate.Mutation {
		m := mutate.Mutation{Rule: name}
		for p := range slices.Chunk(pairs, 2) {
			m.Patches = append(m.Patches, mutate.Patch{File: "volume/internal/backup/" + file, Old: p[0], New: p[1]})
		}
		return m
	}
	never := func(name, file, condition string) mutate.Mutation {
		return rule(name, file, condition, "(false && "+condition+")")
	}
	const send, announce = "w.send(ctx, m, from, changed, sent)", "w.announce(ctx, m, parent)"
	return []mutate.Mutation{
		rule("the manifest comes first", "run.go",
			"begun, m); err == nil", "begun, m); err == nil && begun != nil", announce,
			"cmp.Or("+send+", "+announce+")"),
		rule("a backup needs its marker", "listing.go", "r.exists && r.isDone()", "r.exists"),
		rule("the manifest has one attempt", "run.go", "w.store.Put(", "w.put("),
		never("a run looks for its parent again", "run.go", "!now.has(parent.name)"),
		rule("a run confirms its claim", "run.go", "w.Volume.Confirm(ctx)", "nil"),
		never("only a run with a piece is continued", "run.go", "len(sent) == 0"),
		never("a run must see its manifest", "run.go", "!now.has(m.name)"),
		never("a cut region is sent whole", "plan.go", "to < formerEnd"),
		rule("a sweep lists the pieces first", "sweep.go",
			"\thorizon :=", "\tstored, _ = t.listPieces(ctx, series, \"\")\n\thorizon :="),
		rule("a sweep reads unfinished manifests", "sweep.go", "range before.manifests()", "range before.backups()"),
		rule("a sweep stops at an unreadable manifest", "sweep.go", "\t\t\treturn nil, nil, err", "\t\t\tcontinue"),
		never("a sweep lists the runs again", "sweep.go", "!same"),
		rule("a sweep spares newer pieces", "sweep.go", "run <= horizon", "(true || run <= horizon)"),
		never("a sweep spares a restore", "sweep.go", "t.isHeld(r)"),
		never("retention respects holds", "backup.go", "w.isHeld(r)"),
		rule("only a list that goes on is continued", "restore.go", "slices.Equal(has, wants[:len(has)])", "true"),
		rule("a demotion first locks gateways out", "roles.go",
			"{Standby: new(true)}", "{}", "{Discard: &discard}", "{Discard: &discard, Standby: new(true)}"),
		never("a repeated demotion keeps its snapshot", "roles.go", "last.isDemotion()"),
		never("a promotion needs a final backup", "roles.go", "!h.Final"),
		never("a promotion has followed that backup", "roles.go", "other.identity != s.Record.Followed"),
		rule("a promotion writes a backup", "roles.go",
			"(&writer{Site: s, of: of, allows: s.mayPromote}).complete(ctx, nil)", "&Backup{}, errorOf(of, nil)"),
		rule("a promotion checks again", "run.go", "return w.allows(ctx, now)", "return nil"),
		rule("an unfinished import is undone", "follow.go", "s.Volume.Undo(ctx, local.milestone())",
			"errorOf(local, nil)"),
		rule("a standby keeps its own writes", "follow.go", "len(equal) > 0", "true"),
		rule("the disk counts, not its newest snapshot", "follow.go", "\tequal, err := s.Volume.Equal(",
			"\t_ = s.Volume.RollBack(ctx, local[len(local)-1])\n\tequal, err := s.Volume.Equal("),
	}
}

// TestMutation expects the scenarios to notice when one of the rules is removed.
func TestMutation(t *testing.T) {
	args := []string{"-test.run", "^Test", "-test.skip", "Mutation|Random|Bucket|Folder|Damaged|Header"}
	mutate.Scenarios{Args: args}.Notice(t, "../../..", mutations())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range mutations() {
		mutate.Fit(t, "../../..", m)
	}
}
