package jobs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/txn"
)

// JobReport is what an owner says about its job.
type JobReport struct {
	ClaimID string
	// State is JobRunning to renew the claim, JobWaiting to give the job back, or a final state.
	State JobState
	// WaitsFor is why the owner gives the job back. Untouched says that the owner has changed nothing.
	WaitsFor  string
	Untouched bool
	// Progress, Notices and Result are passed on as they are.
	Progress, Notices, Result json.RawMessage
	// Problem and Detail say why the job has failed; see Job.
	Problem, Detail string
}

// ReportJob renews a claim, gives the job back, or ends the job.
func (s *Service) ReportJob(ctx context.Context, id string, r JobReport) (job *Job, err error) {
	err = s.DB.Run(ctx, "report job "+id, func(ctx context.Context, tx *txn.Txn) error {
		j, err := s.readJob(ctx, id)
		switch {
		case errors.Is(err, refuse.ErrNotFound):
			return lostClaim(id)
		case err != nil:
			return err
		case j.rec.Outcome != "" && j.rec.EndedBy == r.ClaimID && r.State != JobRunning:
			job = s.jobAfter(id, &j.rec, false)
			return nil
		case !j.isOwnedBy(ctx, r.ClaimID):
			return lostClaim(id)
		}
		err = s.applyReport(ctx, tx, j, &r)
		job = s.jobAfter(id, &j.rec, r.State == JobRunning)
		if job.State == JobRunning && j.claim.Agent && !j.kind.Once {
			job.WaitsFor = s.view.unavailableFor(&j.rec)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return job, nil
}

func (s *Service) applyReport(ctx context.Context, tx *txn.Txn, j *jobEntries, r *JobReport) error {
	same := bytes.Equal(j.rec.Progress, r.Progress) && bytes.Equal(j.rec.Notices, r.Notices)
	if j.kind.Background && j.rec.Progress != nil && !bytes.Equal(j.rec.Progress, r.Progress) {
		j.rec.Lost = 0 // a long job meets many outages, and continues where it was
	}
	j.rec.Progress, j.rec.Notices = r.Progress, r.Notices
	end := &jobEnd{state: r.State, problem: cmp.Or(r.Problem, problemFailed), detail: r.Detail}
	switch r.State {
	case JobRunning:
		return s.renewClaim(ctx, tx, j, same)
	case JobWaiting:
		if r.Untouched && (!j.kind.Once || j.rec.Attempts == 1) { // the cleanup of an upload has one attempt
			j.rec.Attempts--
		}
		j.rec.Claimed, j.rec.WaitsFor, j.rec.Progress = false, r.WaitsFor, nil
		if end = j.endWithoutOwner(); end == nil {
			return s.giveBack(ctx, tx, j)
		}
	case JobCancelled:
		if !j.rec.Cancelling {
			return refuse.Invalid("state", "must not be cancelled: no client has cancelled job %s", j.id)
		}
		end = endCancelled()
	case JobDone:
		j.rec.Result, end.problem, end.detail = r.Result, "", ""
	case JobFailed:
	default:
		return refuse.Invalid("state", "%q is no state of a job", refuse.Clip(string(r.State)))
	}
	j.rec.EndedBy = r.ClaimID
	return s.endJob(ctx, tx, j, end)
}

func (s *Service) renewClaim(ctx context.Context, tx *txn.Txn, j *jobEntries, same bool) error {
	switch ttl, err := s.Etcd.RenewLease(ctx, j.owner.Lease); {
	case err != nil:
		return err
	case ttl == 0:
		return lostClaim(j.id)
	case same:
		return nil
	}
	tx.If(j.job.Unchanged())
	tx.Put(j.job.Key, j.rec)
	return tx.Commit(ctx)
}

func (s *Service) giveBack(ctx context.Context, tx *txn.Txn, j *jobEntries) error {
	tx.If(j.job.Unchanged())
	tx.Put(j.job.Key, j.rec)
	tx.Delete(j.owner.Key)
	return tx.Commit(ctx) // the claim's lease expires
}
