package recovery

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

func one(rule, file, old, weakened string) mutate.Mutation {
	patch := mutate.Patch{File: "internal/volumes/recovery/" + file, Old: old, New: weakened}
	return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{patch}}
}

func never(rule, file, condition string) mutate.Mutation {
	return one(rule, file, condition, "(false && "+condition+")")
}

func without(rule, file, step string) mutate.Mutation {
	return one(rule, file, "\tp."+step+"()\n", "\n")
}

// TestMutation takes each rule out, and expects a case or a random history to notice.
func TestMutation(t *testing.T) {
	all := []mutate.Mutation{
		one("a guest waits for its slowest disk", "moments.go", "d.at = disks.Newest(d.series)", "_ = d"),
		never("a large step back needs consent", "moments.go", "d.stepBack() > p.limitOf(d)"),
		one("only a restored disk stands for consent", "moments.go", "(*disk).hasItsMoment)", "(*disk).isRestored)"),
		never("disks of two moments are refused", "moments.go", "!p.fits(d, o)"),
		never("a snapshot's name proves no moment", "moments.go", "at.contradicts(o.current())"),
		one("a failure spares the whole guest", "verdicts.go", "cause != nil &&", "false &&"),
		one("a split needs a choice", "sites.go", "case !d.isSplit,", "case true,"),
		one("only --take-over ends another site", "sites.go", "p.TakeOver ||", "true ||"),
		never("a given-up disk stays out", "restore.go", "p.isGivenUp(d)"),
		one("a volume without so old a backup fails", "restore.go", "d.fail(tooYoung", "d.skip(tooYoung"),
		without("a missing disk fails its guest", "restore.go", "addMissing"),
		without("a step back is no split", "restore.go", "acceptStepsBack"),
		without("a group of 0.10.0 must fit", "sites.go", "addOldMembers"),
		without("today's guest is replaced whole", "restore.go", "joinGuestsOfToday"),
		without("a restore in place means one tenant", "restore.go", "refuseSeveralGuests"),
		without("no disk joins another cluster's guest", "restore.go", "keepGuestsApart"),
		one("the existing volume's series wins", "names.go", "return own[:1]", "return all[len(all)-1:]"),
		one("two clusters are told apart", "names.go", "o.site() == d.site() && p.isLater", "p.isLater"),
		never("a standby in a split needs a choice", "promotions.go", `has.Split != ""`),
		never("discarded writes are not promoted", "promotions.go", "has.Discard"),
		never("a written guest is not rolled back", "promotions.go", "d.volume.IsWritten"),
		without("no guest starts on another's disk", "promotions.go", "refuseWrongNames"),
		without("a disk without a standby is named", "promotions.go", "addMissingStandbys"),
		never("standbys of 0.11.0 must fit", "standbys.go", "own.Members == nil"),
		one("a drill's end deletes only its clones", "standbys.go", "== nil || clone.Origin != d.volume.ID", "== nil"),
	}
	mutate.Scenarios{Args: []string{"-test.short", "-test.skip=TestMutation"}}.Notice(t, "../../..", all)
}
