package recovery

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

func one(rule, file, old, weakened string) mutate.Mutation {
	patch := mutate.Patch{File: "internal/volumes/recovery/" + file, Old: old, New: weakened}
	return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{patch}}
}

func mutations() []mutate.Mutation {
	never := func(rule, file, condition string) mutate.Mutation {
		return one(rule, file, condition, "(false && "+condition+")")
	}
	return []mutate.Mutation{
		one("a deleted disk holds no standby back", "standbys.go", "return ours.Members == nil ||", "return true ||"),
		never("a group waits for its slowest disk", "moments.go", "slices.Contains(at.partners, key)"),
		never("a former disk pulls no group back", "moments.go", "o.moment != nil && o.moment != theirs"),
		never("a repeated failover takes no refused disk", "moments.go", "at.of.hasMissedGuest"),
		one("a large step back needs consent", "moments.go", "s.stepBack() <= p.limitOf(s)", "true"),
		one("a volume without so old a backup fails", "restore.go", "s.fail(tooYoung", "s.skip(tooYoung"),
		one("a volume without any backup fails", "restore.go", "!p.InPlace || !isLocal", "true || !isLocal"),
		one("a guest is replaced whole", "inplace.go", "slices.Contains(members, o) ||", "len(members) < 0 ||"),
		one("today's guest is replaced whole", "inplace.go", " || p.areTogetherToday(s, o)", ""),
		one("no part of today's guest is replaced", "restore.go", "\t\tp.refuseParts()\n", ""),
		one("a restore continues with its moment", "restore.go", "\t\tp.continueGroups()\n", ""),
		one("the existing volume's series wins", "names.go", "return own[:1]", "return all[len(all)-1:]"),
		one("two clusters are told apart", "names.go", "o.line == s.line && ", ""),
		one("no disk joins another cluster's guest", "names.go", "\t\tp.keepGuestsApart()\n", ""),
	}
}

// TestMutation takes each rule out, and expects the random histories to notice.
func TestMutation(t *testing.T) {
	mutate.Worlds{Test: "TestSim", Most: 5000}.Notice(t, "../../..", mutations())
}

func TestMutationOfBystanders(t *testing.T) {
	all := []mutate.Mutation{
		one("a drill is not its series' volume", "spares.go", `p.realOf(v) != nil, p.originalOf(v) != ""`, "false"),
		one("a spare keeps its role", "roles.go", "p.leaveSpare(s)", "_ = s"),
		one("a spare is no disk of the guest", "standbys.go", " || p.hasCloserTwin(s, o)", ""),
		one("an exempted disk holds no guest back", "moments.go", "if backedUp == nil ||", "if true ||"),
		one("a rehearsal does not take its original's name", "names.go", "addsNothing(s) != addsNothing(o)",
			"false && addsNothing(s)"),
	}
	mutate.Worlds{Test: "TestBystanders", Most: 1000}.Notice(t, "../../..", all)
}

func TestMutationOfSites(t *testing.T) {
	all := []mutate.Mutation{
		one("discarded writes are left out", "history.go", "!discarded[i] && ", ""),
		one("a term ends with a follow", "history.go", "s.backups[j].Followed != s.backups[i].Followed", "false"),
	}
	mutate.Worlds{Test: "TestSites", Most: 2000}.Notice(t, "../../..", all)
}
