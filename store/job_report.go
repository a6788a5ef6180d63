package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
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

// ReportJob renews a claim, gives the job back, or ends the job. A repeated final report changes nothing.
// If the result of a renewal has WaitsFor, the volume has become unavailable, and the owner should give the job back.
//
// Errors: ErrInvalid; ErrJobLost; ErrConflict; ErrUnavailable.
func (s *Store) ReportJob(ctx context.Context, id string, r JobReport) (job *Job, err error) {
	ctx, cancel := s.call(ctx)
	defer cancel()
	err = etcd.Retry(ctx, fmt.Errorf("report job %s: %w", id, ErrConflict), func() (bool, error) {
		j, err := s.readJob(ctx, id)
		switch {
		case errors.Is(err, ErrNotFound):
			return false, lostClaim(id)
		case err != nil:
			return false, err
		case j.rec.Outcome != "" && j.rec.EndedBy == r.ClaimID && r.State != JobRunning:
			job = s.jobAfter(id, &j.rec, false)
			return true, nil
		case !j.isOwnedBy(ctx, r.ClaimID):
			return false, lostClaim(id)
		}
		ok, err := s.applyReport(ctx, j, &r)
		job = s.jobAfter(id, &j.rec, r.State == JobRunning)
		if job.State == JobRunning && j.claim.Agent && !j.kind.once {
			job.WaitsFor = s.view.unavailableFor(&j.rec)
		}
		return ok, err
	})
	if err != nil {
		return nil, err
	}
	return job, nil
}

func (s *Store) applyReport(ctx context.Context, j *jobEntries, r *JobReport) (bool, error) {
	same := bytes.Equal(j.rec.Progress, r.Progress) && bytes.Equal(j.rec.Notices, r.Notices)
	if j.kind.long && j.rec.Progress != nil && !bytes.Equal(j.rec.Progress, r.Progress) {
		j.rec.Lost = 0 // a long job meets many outages, and continues where it was
	}
	j.rec.Progress, j.rec.Notices = r.Progress, r.Notices
	end := &jobEnd{state: r.State, problem: cmp.Or(r.Problem, problemFailed), detail: r.Detail}
	switch r.State {
	case JobRunning:
		return s.renewClaim(ctx, j, same)
	case JobWaiting:
		if r.Untouched && (!j.kind.once || j.rec.Attempts == 1) { // the cleanup of an upload has one attempt
			j.rec.Attempts--
		}
		j.rec.Claimed, j.rec.WaitsFor, j.rec.Progress = false, r.WaitsFor, nil
		if end = j.endWithoutOwner(); end == nil {
			return s.giveBack(ctx, j)
		}
	case JobCancelled:
		if !j.rec.Cancelling {
			return false, invalid("state", "must not be cancelled: no client has cancelled job %s", j.id)
		}
		end = endCancelled()
	case JobDone:
		j.rec.Result, end.problem, end.detail = r.Result, "", ""
	case JobFailed:
	default:
		return false, invalid("state", "%q is no state of a job", clip(string(r.State)))
	}
	j.rec.EndedBy = r.ClaimID
	return s.endJob(ctx, j, end)
}

func (s *Store) renewClaim(ctx context.Context, j *jobEntries, same bool) (bool, error) {
	switch ttl, err := s.etcd.RenewLease(ctx, j.owner.Lease); {
	case err != nil:
		return false, err
	case ttl == 0:
		return false, lostClaim(j.id)
	case same:
		return true, nil
	}
	_, ok, err := s.commit(ctx, []clientv3.Cmp{j.job.Unchanged()}, []clientv3.Op{put(j.job.Key, j.rec)})
	return ok, err
}

func (s *Store) giveBack(ctx context.Context, j *jobEntries) (bool, error) {
	_, ok, err := s.commit(ctx, []clientv3.Cmp{j.job.Unchanged()}, []clientv3.Op{put(j.job.Key, j.rec), clientv3.OpDelete(j.owner.Key)})
	return ok, err // the claim's lease expires
}
