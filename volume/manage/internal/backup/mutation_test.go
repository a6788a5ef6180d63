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
		rule("a standby does not go back", "StandbyOnlyMoves", "way.go", "b.Number >= w.number", "true"),
		rule("a deletion spares other writers", "DeletionTellsTheWriters", "writers.go", "return own, nil",
			"return found, nil"),
		rule("a standby needs rights", "StandbyNeeds", "rights.go", "if s.mayRead(h) {", "if true {"),
		rule("only a list that goes on is continued", "ListsThatHaveParted", "restore.go",
			"slices.Equal(has, wants[:len(has)])", "true"),
		rule("a repeated demotion keeps its snapshot", "SwitchesWithKills", "demote.go", "case isStored:",
			"case isStored && false:", "case isRecorded:", "case isRecorded && false:",
			"case !d.wasPrimary && !isOutdated:", "case false:"),
		never("a promotion has followed the final backup", "PromotionWhileTheOtherSiteReturns", "promote.go",
			"head.identity != local.anchor().identity()"),
		rule("a final backup promotes one volume", "NoPromotionAfterADeletion", "ends.go", "r.has(endSuffix) ||",
			"false &&"),
		rule("an idle primary writes a final backup", "DemotionOfAnIdlePrimary", "demote.go",
			"(isHead && !d.switchesElsewhere()) || d.wasPrimary || has.TookOver", "false"),
		rule("no final backup after the handover", "NoFinalBackupAfter", "demote.go",
			"isHead || (top == nil", "true || (top == nil"),
		rule("a promotion checks again", "PromotionsAtOnce", "run.go", "return w.allows(ctx, now)", "return nil"),
		rule("a promotion that has died leaves no claim", "ClaimOfADeadPromotion", "follow.go",
			"each(ctx, claims, w.drop)", "claims"),
		rule("an unfinished import is undone", "ForceUndoesAnImport", "follow.go", "s.Volume.Undo(ctx, local.anchor())",
			"errorOf(local, nil)"),
		rule("a standby leaves only writes that an end covers", "StandbyKeepsADeletedBackup", "way.go",
			"w.head != nil && w.isCovered()", "w.head != nil"),
		rule("the disk counts, not its newest snapshot", "StandbyKeepsWrites", "follow.go",
			"err != nil || len(w.equal) > 0", "true"),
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

// TestMutationOfSites expects the model to notice the lack of each rule of timelines.
func TestMutationOfSites(t *testing.T) {
	const own = "volume/manage/internal/backup/"
	const timelines, plans = "internal/volumes/timeline/", "internal/volumes/recovery/"
	rule := func(name, file string, pairs ...string) mutate.Mutation {
		m := mutate.Mutation{Rule: name}
		for p := range slices.Chunk(pairs, 2) {
			m.Patches = append(m.Patches, mutate.Patch{File: file, Old: p[0], New: p[1]})
		}
		return m
	}
	mutate.Worlds{Test: "TestModelOfSites", Most: 3000}.Notice(t, "../../../..", []mutate.Mutation{
		rule("a moment is whole", timelines+"moments.go", "i < 0 || !d.isWhole(theirs[i], isSeen)",
			"i < 0 && theirs == nil"),
		rule("a moment has one snapshot", own+"run.go", "timeline.Named(w.Record.ClusterID, w.of.Name)",
			"w.Record.ClusterID"),
		rule("a demotion first locks gateways out", own+"demote.go", "if r.Standby != nil {", "if false {",
			"{Discard: &d.discards, Primary: own}", "{Standby: new(true), Discard: &d.discards, Primary: own}"),
		rule("a promotion needs a final backup", own+"promote.go", "case !head.Final:", "case false:"),
		rule("a promotion ends its parent", own+"ends.go", "if isOwnFinal || (", "if isOwnFinal || (false && "),
		rule("an end covers no later backup", own+"ends.go", "r.ended = isEnded[r.volumeID] ||",
			"r.ended = slices.ContainsFunc(l, func(o *run) bool {\n"+
				"return o.volumeID == r.volumeID && o.has(endSuffix) }) ||"),
		rule("only the user chooses among heads", timelines+"heads.go",
			"{ return slices.DeleteFunc(s.Tops(), s.isOver) }",
			"{ all := slices.DeleteFunc(s.Tops(), s.isOver); return all[:min(1, len(all))] }"),
		rule("a failover remembers a split", plans+"promotions.go", `p.OfCluster == "" && has.Split != ""`, "false"),
		rule("a failover tries the target", own+"failover.go", "if len(g.standbys()) < len(g) {", "if true {"),
		rule("a failover ends only what it has seen", own+"ends.go",
			" && r.number <= made.ForkNumber",
			""),
		rule("a discard ends its timeline", own+"demote.go", "= true, d.discards; d.owes", "= true, false; d.owes",
			"if d.discards && made != nil {", "if false {"),
		rule("a restore takes over only when it is told to", plans+"sites.go", "p.TakeOver || (len(heads)",
			"true || (len(heads)"),
		rule("a past ends at its fork", timelines+"heads.go", "slices.Reverse(past)", "past = s"),
	})
}
