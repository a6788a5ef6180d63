package manage_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// withDamagedEnd returns a volume that has ones after a recovery. damage makes that recovery lose more.
func withDamagedEnd(t *testing.T) (d *disk, damage func()) {
	t.Helper()
	o := inFolder(t, 8<<20)
	d = newDisk(t, o)
	for b := range byte(2) {
		d.fill(b+1, 0, 1<<20)
	}
	segments := get(filepath.Glob(filepath.Join(o.Store, "*", "s", "*")))(t)
	if len(segments) != 2 {
		t.Fatalf("the segments are %q, want 2", segments)
	}
	must(t, os.Truncate(segments[1], 5000))
	return d, func() { must(t, os.Truncate(segments[0], 5000)) }
}

// reportedLoss returns a job recover that has reported a loss, without notices.
func (d *disk) reportedLoss(loss string) string {
	d.t.Helper()
	id, claim := d.claimedBy("test", openapi.JobRequest{Kind: openapi.JobRecover})
	report := openapi.JobReport{ClaimID: claim, State: openapi.JobDone, Result: &openapi.JobResult{Losses: []string{loss}}}
	get(apicall.Checked(client(d.t).ReportJobWithResponse(d.t.Context(), id, report)))(d.t)
	return id
}

// replaceLog gives the volume an empty log. claim is "", or the claim of a job that has locked the volume.
func (d *disk) replaceLog(claim string) {
	d.t.Helper()
	old := d.record().Log.LogID
	get(apicall.Checked(client(d.t).ReplaceVolumeLogWithResponse(d.t.Context(), d.name, nil, openapi.ReplaceVolumeLogRequest{LogID: old},
		func(_ context.Context, r *http.Request) error { r.Header.Set("Graven-Job", claim); return nil })))(d.t)
	await.Until(d.t, "the volume has its new log", func() bool { return d.record().Log.LogID != old })
}

func TestRecoveryAsTwoJobs(t *testing.T) {
	t.Parallel()
	d, _ := withDamagedEnd(t)
	report := get(runToEnd(t, d.Manager, d.post(openapi.JobRequest{Kind: openapi.JobRecover})))(t)
	if r := report.Result; !slices.Equal(r.Losses, []string{"writes"}) || r.Changed {
		t.Errorf("the report: %+v", r)
	}
	wantRefusal(t, d.serveError(), manage.ErrDamaged)
	if r := get(runToEnd(t, d.Manager, d.post(openapi.JobRequest{Kind: openapi.JobRecover, Confirms: report.JobID})))(t).Result; !r.Changed {
		t.Errorf("the confirmation: %+v", r)
	}
	d.want(1, 0, 1<<20)
}

// A second owner finds a log that lacks the newest writes. That is no further loss only if the first owner has replaced the log.
func TestRepeatedRecoveryAcceptsOnlyTheConfirmedLoss(t *testing.T) {
	t.Parallel()
	d := newDisk(t, inFolder(t, 1<<20))
	d.fill(1, 0, 4096)
	report := d.reportedLoss("writes")
	d.replaceLog("")
	id, claim := d.claimedBy("test", openapi.JobRequest{Kind: openapi.JobRecover, Confirms: report})
	must(t, giveBack(t.Context(), client(t), id, claim))
	wantRefusal(t, errorOf(runToEnd(t, d.Manager, id)), manage.ErrLosesData, "more than job "+report)

	id, claim = d.claimedBy("test", openapi.JobRequest{Kind: openapi.JobRecover, Confirms: d.reportedLoss("log"), NewLog: true})
	d.replaceLog(id + "." + claim)
	must(t, giveBack(t.Context(), client(t), id, claim))
	if r := get(runToEnd(t, d.Manager, id))(t).Result; !r.Changed || !slices.Equal(r.Losses, []string{"log"}) {
		t.Errorf("after an owner that has replaced the log: %+v", r)
	}
	d.want(1, 0, 4096)
}

// Without a new log, the job would keep its lock and wait for replicas that are lost.
func TestLossOfTheLogIsConfirmedOnlyWithNewLog(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	d.fill(1, 0, 4096)
	_, err := d.try(openapi.JobRequest{Kind: openapi.JobRecover, Confirms: d.reportedLoss("log")})
	if !openapi.IsProblem(err, openapi.ProblemInvalidRequest) || !strings.Contains(err.Error(), "new_log") {
		t.Errorf("without new_log: %v", err)
	}
}

func TestRecoveryOfAVolumeThatWasNeverOpened(t *testing.T) {
	t.Parallel()
	if r := newDisk(t, small(1<<20)).job(openapi.JobRequest{Kind: openapi.JobRecover}).Result; r.Changed || len(r.Losses) > 0 {
		t.Errorf("by an agent: %+v", r)
	}
	d := newDisk(t, small(1<<20))
	if r := get(d.Recover(t.Context(), d.name, manage.RecoverOptions{}))(t); r.Changed {
		t.Errorf("by a command: %+v", r)
	}
}

func TestRecoverMakesTwoJobs(t *testing.T) {
	t.Parallel()
	plain, _ := withDamagedEnd(t)
	d, said := plain.asJobs(nil)
	asked, answer := 0, errors.New("no")
	o := manage.RecoverOptions{Confirm: func(context.Context, string, manage.Loss) error { asked++; return answer }}
	wantKind(t, "declined", errorOf(d.Recover(t.Context(), d.name, o)), answer)
	wantKind(t, "without a question", errorOf(d.Recover(t.Context(), d.name, manage.RecoverOptions{})), manage.ErrLosesData)
	wantRefusal(t, plain.serveError(), manage.ErrDamaged)

	said.Reset()
	asked, answer = 0, nil
	if r := get(d.Recover(t.Context(), d.name, o))(t); !r.Changed || r.FromStore == nil || r.Volume != d.name || asked != 1 {
		t.Errorf("after %d questions: %+v", asked, r)
	}
	if n := strings.Count(said.String(), "crash-consistent image"); n != 1 {
		t.Errorf("the loss is described %d times: %s", n, said)
	}
	plain.want(1, 0, 1<<20)
	if r := get(d.Recover(t.Context(), d.name, o))(t); r.Changed || r.Volume != d.name || asked != 1 {
		t.Errorf("an intact volume, after %d questions: %+v", asked, r)
	}
	jobs := plain.listedJobs()
	if len(jobs) != 5 {
		t.Fatalf("%d jobs, want 5: %+v", len(jobs), jobs)
	}
	if report, second := jobs[2], jobs[3]; report.Result.Changed || second.Request.Confirms != report.JobID || !second.Result.Changed || !slices.Equal(second.Result.Losses, report.Result.Losses) {
		t.Errorf("the report is %+v, and its confirmation %+v", report, second)
	}
}

func TestRecoverAsksAgainIfTheLossHasGrown(t *testing.T) {
	t.Parallel()
	plain, damage := withDamagedEnd(t)
	d, _ := plain.asJobs(nil)
	asked := 0
	_, err := d.Recover(t.Context(), d.name, manage.RecoverOptions{Confirm: func(context.Context, string, manage.Loss) error {
		if asked++; asked > 1 {
			return errors.New("declined")
		}
		damage()
		return nil
	}})
	wantRefusal(t, err, nil, "declined")
}

// The command loses the claim on its second job, as if it had died, and another owner recovers the volume.
func TestConfirmedRecoveryOutlastsItsClaim(t *testing.T) {
	t.Parallel()
	plain, _ := withDamagedEnd(t)
	direct, jobs := client(t), jobsOf(t)
	d, _ := plain.asJobs(atClaim(func(jobID, claimID string) {
		job, err := jobs.Get(t.Context(), jobID)
		if err == nil && job.Request.Confirms != "" {
			err = giveBack(t.Context(), direct, jobID, claimID)
		}
		if err != nil {
			t.Error(err)
		}
	}))
	if r := get(d.Recover(t.Context(), d.name, manage.RecoverOptions{Confirm: acceptLoss}))(t); !r.Changed || r.Volume != d.name {
		t.Errorf("recover: %+v", r)
	}
	if all := plain.listedJobs(); len(all) != 2 || all[1].Attempts != 2 {
		t.Errorf("the jobs are %+v", all)
	}
	plain.want(1, 0, 1<<20)
}
