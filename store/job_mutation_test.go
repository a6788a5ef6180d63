package store

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// jobMutations lists the rules of jobs and flattens. The races remove the comparisons that guard them.
func jobMutations() []mutate.Mutation {
	one := func(rule, file, old, weak string) mutate.Mutation {
		return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{{File: "store/" + file, Old: old, New: weak}}}
	}
	never := func(rule, file, condition string) mutate.Mutation {
		return one(rule, file, condition, "false && ("+condition+")")
	}
	return []mutate.Mutation{
		never("a conflicting job is refused", "internal/jobs/create.go",
			"mine.Locks || other.Locks || mine.Long && other.Long || c.rec.Creates"),
		never("short jobs run in order", "internal/schema/job.go", "!one.Long"),
		never("no exclusive job begins beside a gateway", "internal/jobs/lock.go", "w != nil && !w.Recovering"),
		never("no exclusive job begins under a waiting guest", "internal/jobs/lock.go", "use != hostlist.Unused"),
		never("only the owner opens a locked volume", "internal/jobs/lock.go",
			"lock != nil && (c == nil || c.JobID != lock.JobID)"),
		one("no deletion begins beside a job", "internal/jobs/lock.go", "case len(q.rec.Jobs) == 0,",
			"case q.rec.Lock() == nil,"),
		never("no agent fences a gateway", "internal/jobs/lock.go", "c.agent && view.IsGateway(l.WriterRec)"),
		never("a gateway has time to renew its lease", "internal/jobs/lock.go", "s.view.t.awaitsGateway(row)"),
		one("a former owner changes nothing", "internal/txn/txn.go", "tx.If(held.Unchanged())", "tx.If()"),
		never("a former owner reports nothing", "internal/jobs/report.go", "!j.isOwnedBy(ctx, r.ClaimID)"),
		one("a job that has begun is not cancelled", "internal/jobs/end.go", "case rec.Attempts == 0, j.kind",
			"case !j.owner.Exists(), j.kind"),
		never("no job survives a restore", "internal/jobs/read.go", "j.rec.Generation != ident.Generation"),
		one("exclusive jobs wait after a restore", "internal/jobs/create.go", "if restored {", "if false {"),
		one("a snapshot has a deadline", "internal/jobs/end.go", "!j.deadline.Exists():", "false:"),
		never("an upload is not repeated", "internal/jobs/failed.go", "kind.Once && rec.Attempts > 0"),
		never("an upload has one cleanup", "internal/jobs/end.go", "rec.Attempts > 1 && j.kind.Once"),
		never("origins stay until a checkpoint without them is registered", "volume_flatten.go",
			"!isCheckpointSince(report.Rec.Checkpoint, checkpoint)"),
		one("a volume with clones is not flattened", "internal/records/clones.go",
			"error {\n\terr := s.CheckNoClones(ctx, tx, v, l)", "error {\n\tvar err error"),
		never("a volume is not cloned during its flatten", "internal/jobs/lock.go", "job.Kind == view.KindFlatten"),
	}
}

// TestMutationOfJobs expects the scenarios to notice when one of the rules is removed.
func TestMutationOfJobs(t *testing.T) {
	const tests = "^Test(Jobs|GuestWaitsForARollback|ExclusiveJobs|CancelJob|NoJobSurvives|ReleaseOrigins|Flatten)"
	mutate.Scenarios{Args: []string{"-test.run", tests}, TimeOut: "in vain"}.Notice(t, "..", jobMutations())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range slices.Concat(jobMutations(), repairMutations(), protectionMutations()) {
		mutate.Fit(t, "..", m)
	}
}
