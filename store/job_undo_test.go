package store

import (
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
)

func TestCancelledRestoreKeepsItsLockUntilItIsUndone(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits until the job is an orphan")
	}
	t.Parallel()
	s := jobStore(t)
	v, kinds := idleWithSnapshot(t, s), []string{"restore_in_place"}
	r := jobReq(kinds[0], v)
	r.Target, r.Snapshot = "offsite", ""
	job := makeJob(t, s, r)
	restore := ClaimJobRequest{JobID: job.JobID, Kinds: kinds}
	wantClaim(t, s, "the restore", restore, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)

	check(t, posted(s.CancelJob(t.Context(), job.JobID, false)), jobIs(t, s, job, "waiting"),
		answered(openOn(t.Context(), s, v, asGateway), ErrLogInUse))
	wantClaim(t, s, "an owner that would continue", restore, nil)
	undo := ClaimJobRequest{JobID: job.JobID, Kinds: []string{"undo"}}
	wantClaim(t, s, "an owner that undoes", undo, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	wantClaim(t, s, "a second such owner", undo, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)

	// Among agents that can't undo, the job would wait for ever.
	d := daemon(t, s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
	agent := ClaimJobRequest{DaemonID: d.DaemonID, Kinds: kinds, Stores: []string{"/"}, Targets: []string{r.Target}}
	wantClaim(t, s, "such an agent", agent, nil)
	jobEnds(t, s, job, "failed outcome-unknown")
}
