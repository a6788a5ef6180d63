package store

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
)

func TestJobsOfUnavailableVolumesGetNoAgent(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), jobStore(t)
	v, clone, disks := clonedOnDisks(t, s)
	agent := ClaimJobRequest{DaemonID: daemon(t, s).DaemonID}
	begun, claim := makeJob(t, s, jobReq("check", v)), agent
	claim.ClaimID = uuid.NewString()
	wantClaim(t, s, "with its disks", claim, begun)
	for _, d := range disks {
		expire(t, s, schema.PrefixLive+d.DaemonID)
	}
	told, err := s.ReportJob(ctx, begun.JobID, JobReport{ClaimID: claim.ClaimID, State: JobRunning})
	if err != nil || !strings.Contains(told.WaitsFor, disks[0].DaemonID) {
		t.Errorf("the owner is told %+v, %v", told, err)
	}
	check(t, posted(s.ReportJob(ctx, begun.JobID, JobReport{ClaimID: claim.ClaimID, State: JobWaiting})))

	urgent := jobReq("snapshot", v)
	urgent.Deadline = 2 * time.Second
	expires, ofClone := makeJob(t, s, urgent), makeJob(t, s, jobReq("grow", clone))
	wantClaim(t, s, "without the disks", agent, nil)
	for _, job := range []*Job{begun, ofClone} {
		if now, _ := s.View().Job(job.JobID); now.NeedsOwner || !strings.Contains(now.WaitsFor, "volume "+v.Name) {
			t.Errorf("the %s waits for %q", job.Kind, now.WaitsFor)
		}
		check(t, posted(s.CancelJob(ctx, job.JobID, false)))
	}
	jobEnds(t, s, expires, "failed job-expired")
	wantClaim(t, s, "a deletion", agent, makeJob(t, s, jobReq("delete", clone)))
}

func TestJobsThatWereGivenBackComeLast(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	agent := ClaimJobRequest{DaemonID: daemon(t, s).DaemonID, Stores: []string{"/srv"}}
	for range jobs.OfferedJobs {
		job := makeJob(t, s, jobReq("grow", makeVolume(t, s)))
		claim, _ := ownJob(t, s, job)
		back := JobReport{ClaimID: claim, State: JobWaiting, WaitsFor: "its store"}
		check(t, posted(s.ReportJob(t.Context(), job.JobID, back)))
	}
	v := makeVolume(t, s)
	wantClaim(t, s, "the newest job", agent, makeJob(t, s, jobReq("grow", v)))
}
