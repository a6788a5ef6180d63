package backup

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// mutations returns the rules, and for each rule how the name of the test that needs it begins.
func mutations() ([]mutate.Mutation, map[string]string) {
	tests := map[string]string{}
	rule := func(name, test, file string, pairs ...string) mutate.Mutation {
		tests[name] = "^Test" + test
		m := mutate.Mutation{Rule: name}
		for p := range slices.Chunk(pairs, 2) {
			m.Patches = append(m.Patches,
				mutate.Patch{File: "volume/manage/internal/backup/" + file, Old: p[0], New: p[1]})
		}
		return m
	}
	never := func(name, test, file, condition string) mutate.Mutation {
		return rule(name, test, file, condition, "(false && "+condition+")")
	}
	const send, announce = "w.send(ctx, m, from, changed, sent)", "w.announce(ctx, m, parent)"
	return []mutate.Mutation{
		rule("the manifest comes first", "RunWhileAnotherClusterSweeps", "run.go",
			"begun, m); err == nil", "begun, m); err == nil && begun != nil", announce,
			"cmp.Or("+send+", "+announce+")"),
		rule("a backup needs its marker", "KilledRunLeavesNothing", "catalog.go",
			"ctx, all[series].backups()", "ctx, all[series].manifests()"),
		rule("the manifest has one attempt", "LateManifestRevivesNoBackup", "run.go", "w.store.Put(", "w.put("),
		never("a run looks for its parent again", "RunWhileItsParentIsDeleted", "run.go", "!now.has(parent.name)"),
		rule("a run confirms its claim", "RefusedRuns", "run.go", "w.Volume.Confirm(ctx)", "nil"),
		never("only a run with a piece is continued", "OnlyARunWithAPieceIsContinued", "run.go", "len(sent) == 0"),
		never("a run must see its manifest", "NothingExpiresInAnOutage", "run.go", "!now.has(m.name)"),
		never("a cut region is sent whole", "ShrinkAndGrowth", "plan.go", "to < formerEnd"),
		rule("a sweep lists the pieces first", "SweepWhileASlowRunEnds", "sweep.go",
			"\tnewestHeld :=", "\tstored, _ = t.listPieces(ctx, series, \"\")\n\tnewestHeld :="),
		rule("a sweep reads unfinished manifests", "RunWhileAnotherClusterSweeps", "sweep.go",
			"range before.manifests()", "range before.backups()"),
		rule("a sweep stops at an unreadable manifest", "SweepDistrusts", "sweep.go", "\t\t\treturn nil, nil, err",
			"\t\t\tcontinue"),
		never("a sweep lists the runs again", "SweepDistrusts", "sweep.go", "!same"),
		rule("a sweep spares newer pieces", "SweepDistrusts", "sweep.go",
			"run <= newestFinished", "(true || run <= newestFinished)"),
		never("a sweep spares a restore", "RetentionSparesRestores", "sweep.go", "t.isHeld(r)"),
		rule("retention respects holds", "RetentionSparesStandbys", "retention.go", "own.where(w.isHeld)", "nil"),
		rule("a run inspects its parent", "RetentionAfterALost", "run.go", "if marked {", "if marked && false {"),
		never("the oldest piece is read", "ArchivedPieces", "inspect.go",
			`size >= minArchived && (oldest.run == "" || p.run < oldest.run)`),
		rule("damaged backups don't count", "RetentionAfterALost", "retention.go", "rule.kept(good, w.now())", "nil"),
		rule("an heir is read", "RetentionAfterARotten", "retention.go", "if !damaged {", "if !damaged || true {"),
		rule("a group keeps its common moments", "GroupKeeps", "retention.go", "rule.kept(whole,",
			"rule.kept(whole[:0],"),
		never("a new disk ends no older moment", "GroupKeeps", "retention.go",
			"!slices.ContainsFunc(theirs, r.follows)"),
		never("a group waits for a slow member", "GroupKeeps", "retention.go", "w.local.has(r)"),
		rule("a request outlasts an outage", "RequestsOutlast", "requests.go", ">= t.Outlast", ">= 0"),
		never("a standby does not go back", "StandbyOnlyMoves", "lineage.go", "!to.time.After(since)"),
		rule("a standby stays with its primary", "Drill", "lineage.go", "newest.volumeID == source", "true"),
		rule("a deletion spares other writers", "Drill", "writers.go", "return own, nil", "return found, nil"),
		rule("a standby needs rights", "StandbyNeeds", "rights.go", "if s.mayRead(h) {", "if true {"),
		never("a demoted disk gets no backup", "ForgottenDemotion", "lineage.go", "w.hasHandedOver(w.runs, w.local)"),
		never("a follow ends a time as primary", "DeletedFinal", "backup.go", "ours.Followed != s.Record.Followed"),
		rule("only a list that goes on is continued", "ListsThatHaveParted", "restore.go",
			"slices.Equal(has, wants[:len(has)])", "true"),
		rule("a demotion first locks gateways out", "SwitchesWithKills", "roles.go",
			"{Standby: new(true)}", "{}", "made, s.report(ctx, openapi.ReportProtectionRequest{",
			"made, s.report(ctx, openapi.ReportProtectionRequest{Standby: new(true), "),
		never("a repeated demotion keeps its snapshot", "SwitchesWithKills", "roles.go", "last.isDemotion()"),
		rule("a promotion needs a final backup", "SwitchesWithKills", "roles.go", "|| !h.Final:", "|| h.Size < 0:"),
		never("a promotion has followed that backup", "PromotionWhileTheOtherSiteReturns", "roles.go",
			"other.identity != s.Record.Followed"),
		rule("a promotion writes a backup", "KilledPromotion", "roles.go",
			"(&writer{Site: s, of: of, allows: s.mayPromote}).complete(ctx, nil)", "&Backup{}, errorOf(of, nil)"),
		rule("a final backup promotes one volume", "NoPromotionAfterADeletion", "roles.go", "s.markTaken(ctx)", "nil"),
		never("a call-off needs the final backup", "NoPromotionAfterADeletion", "roles.go",
			"runs.backups().firstOf(at) == nil"),
		rule("an idle primary writes a final backup", "DemotionOfAnIdlePrimary", "roles.go", "!isOutdated",
			"(isOutdated || true)"),
		rule("no final backup after the handover", "NoFinalBackupAfter", "roles.go", "if isRepeated {", "if false {"),
		rule("a promotion checks again", "PromotionsAtOnce", "run.go", "return w.allows(ctx, now)", "return nil"),
		rule("an unfinished import is undone", "ForceUndoesAnImport", "follow.go",
			"s.Volume.Undo(ctx, local.milestone())",
			"errorOf(local, nil)"),
		rule("a standby keeps its own writes", "SplitKeepsBothDisks", "follow.go", "len(equal) > 0", "true"),
		rule("the disk counts, not its newest snapshot", "RestoredEtcd", "follow.go", "\tequal, err := s.Volume.Equal(",
			"\t_ = s.Volume.RollBack(ctx, local[len(local)-1])\n\tequal, err := s.Volume.Equal("),
	}, tests
}

// TestMutation expects each rule's scenario to pass with the rule, and to fail without it.
func TestMutation(t *testing.T) {
	all, tests := mutations()
	for _, m := range all {
		mutate.Fit(t, "../../../..", m)
	}
	if testing.Short() {
		t.Skip("it builds the tests again")
	}
	program, every := mutate.Build(t, "../../../..", all), strings.Join(slices.Collect(maps.Values(tests)), "|")
	if out, err := program.Without(t, "")("-test.run", every).CombinedOutput(); err != nil {
		t.Fatalf("with all rules: %v\n%s", err, out)
	}
	for rule, test := range tests {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()
			out, _ := program.Without(t, rule)("-test.run", test, "-test.timeout=5m").CombinedOutput()
			if !bytes.Contains(out, []byte("--- FAIL")) || mutate.Crashed(string(out)) {
				t.Fatalf("no assertion has failed:\n%s", out)
			}
			t.Log(strings.Split(string(out), "\n")[1])
		})
	}
}
