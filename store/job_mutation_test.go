package store

import (
	"testing"

	"github.com/gravenio/graven/internal/test/mutate"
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
		never("a conflicting job is refused", "job_create.go", "mine.Locks || other.Locks || mine.Long && other.Long || c.rec.Creates"),
		never("short jobs run in order", "internal/schema/job.go", "!one.Long"),
		never("no exclusive job begins beside a gateway", "job_lock.go", "w != nil && !w.Recovering"),
		never("no exclusive job begins under a waiting guest", "job_lock.go", "use != hostlist.Unused"),
		never("only the owner opens a locked volume", "job_lock.go", "lock != nil && (c == nil || c.jobID != lock.JobID)"),
		one("no deletion begins beside a job", "job_lock.go", "case len(q.rec.Jobs) == 0,", "case q.rec.Lock() == nil,"),
		one("a lock stops older servers", "job_lock.go", "rec.V = schema.LockedVersion", "rec.V = schema.GuardedVersion"),
		never("no job begins beside an older server", "job_create.go", "len(older) > 0 || v.downgrade || v.t.lowestLevel() < jobsLevel"),
		never("no agent fences a gateway", "job_lock.go", "c.agent && isGateway(l.writerRec)"),
		never("a gateway has time to renew its lease", "job_lock.go", "s.view.t.awaitsGateway(row)"),
		one("a former owner changes nothing", "internal/txn/txn.go", "tx.If(held.Unchanged())", "tx.If()"),
		never("a former owner reports nothing", "job_report.go", "!j.isOwnedBy(ctx, r.ClaimID)"),
		one("a job that has begun is not cancelled", "job_end.go", "case rec.Attempts == 0, j.kind", "case !j.owner.Exists(), j.kind"),
		never("no job survives a restore", "job_read.go", "j.rec.Generation != ident.generation"),
		one("exclusive jobs wait after a restore", "job_create.go", "if restored {", "if false {"),
		one("a snapshot has a deadline", "job_end.go", "!j.deadline.Exists():", "false:"),
		never("an upload is not repeated", "job_failed.go", "kind.once && rec.Attempts > 0"),
		never("an upload has one cleanup", "job_end.go", "rec.Attempts > 1 && j.kind.once"),
		never("origins stay until a checkpoint without them is registered", "volume_flatten.go", "!isCheckpointSince(report.Checkpoint, checkpoint)"),
		one("a volume with clones is not flattened", "volume_flatten.go", "s.checkNoClones(ctx, tx, v, l)", "error(nil)"),
		never("a volume is not cloned during its flatten", "volume_flatten.go", "job.Kind == kindFlatten"),
	}
}

// TestMutationOfJobs expects the scenarios to notice when one of the rules is removed.
func TestMutationOfJobs(t *testing.T) {
	const tests = "^Test(Jobs|GuestWaitsForARollback|ExclusiveJobs|CancelJob|NoJobSurvives|ReleaseOrigins|Flatten)"
	mutate.Scenarios{Args: []string{"-test.run", tests}, TimeOut: "in vain"}.Notice(t, "..", jobMutations())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range append(jobMutations(), repairMutations()...) {
		mutate.Fit(t, "..", m)
	}
}
