package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

const (
	sweepEvery = 500 * time.Millisecond
	// sweepBatch is how many finished jobs one transaction removes.
	sweepBatch = 100
)

// jobEnd is how a job ends.
type jobEnd struct {
	state           JobState
	problem, detail string
}

func endCancelled() *jobEnd {
	return &jobEnd{JobCancelled, problemCancelled, "a client has cancelled the job"}
}

// endJob records the outcome, and removes the job's claim and its entries in the queues, and so its locks.
func (s *Service) endJob(ctx context.Context, tx *txn.Txn, j *jobEntries, end *jobEnd) error {
	queues, err := s.readQueues(ctx, j.rec.QueueIDs())
	if err != nil {
		return err
	}
	rec := &j.rec
	rec.Outcome, rec.Problem, rec.Detail, rec.EndedAt = string(end.state), end.problem, end.detail, time.Now().UTC()
	rec.Progress, rec.WaitsFor, rec.Header = nil, "", schema.NewHeader()
	tx.If(j.job.Unchanged())
	tx.PutShared(j.job.Key, rec, s.jobLease)
	tx.Delete(j.owner.Key)
	tx.Delete(j.deadline.Key)
	for _, q := range queues {
		op := clientv3.OpDelete(q.entry.Key)
		if q.rec.Jobs = slices.DeleteFunc(q.rec.Jobs, func(one schema.QueuedJobRecord) bool { return one.JobID == j.id }); len(q.rec.Jobs) > 0 {
			op = txn.Put(q.entry.Key, q.rec)
		}
		tx.If(q.entry.Unchanged())
		tx.Do(op)
	}
	if j.kind.Once && end.state == JobDone {
		if err := s.touchVolume(ctx, tx, rec.Volumes[0].VolumeID); err != nil {
			return err
		}
	}
	return tx.Commit(ctx) // the leases of the claim and the deadline expire
}

// CancelJob cancels a job that has not begun, and asks the owner of a job that can stop at any point
// to stop.
func (s *Service) CancelJob(ctx context.Context, id string, abandon bool) (job *Job, err error) {
	err = s.DB.Run(ctx, "cancel job "+id, func(ctx context.Context, tx *txn.Txn) error {
		j, err := s.readJob(ctx, id)
		if err != nil {
			return err
		}
		if err := s.view.mayControl(ctx, id, &j.rec); err != nil {
			return err
		}
		err = s.tryCancelJob(ctx, tx, j, abandon)
		job = s.jobAfter(id, &j.rec, j.owner.Exists())
		return err
	})
	if err != nil {
		return nil, err
	}
	return job, nil
}

func (s *Service) tryCancelJob(ctx context.Context, tx *txn.Txn, j *jobEntries, abandon bool) error {
	switch rec := &j.rec; {
	case rec.Outcome == string(JobCancelled), abandon && rec.Problem == problemUnknown:
		return nil
	case rec.Outcome != "":
		return refuse.As(refuse.ErrConflict, "job %s has ended: its state is %s", j.id, rec.Outcome)
	case j.outdated:
		return s.endJob(ctx, tx, j, j.dueEnd())
	case rec.Attempts == 0, j.kind.Stoppable && !j.kind.Undoes && !j.owner.Exists():
		return s.endJob(ctx, tx, j, endCancelled())
	case abandon && j.kind.Background: // the request does not say why
		return s.endJob(ctx, tx, j, &jobEnd{
			JobFailed, problemUnknown, "a client has ended the job, or is deleting its volume, " +
				"so its work may be done wholly, partly or not at all",
		})
	case abandon:
		return s.endJob(ctx, tx, j, &jobEnd{
			JobFailed, problemUnknown, "a client has abandoned the job, so its work may be done wholly, " +
				"partly or not at all: look at the volume",
		})
	case !j.kind.Stoppable:
		return refuse.As(refuse.ErrConflict, "job %s (%s) has begun, and may have changed volume %s: "+
			"wait for its end, or abandon it", j.id, rec.Kind, rec.Volumes[0].Name)
	case rec.Cancelling:
		return nil
	}
	j.rec.Cancelling = true
	tx.If(j.job.Unchanged())
	tx.Put(j.job.Key, j.rec)
	return tx.Commit(ctx)
}

// dueEnd returns how the job must end without a report, or nil.
func (j *jobEntries) dueEnd() *jobEnd {
	switch {
	case j.rec.Outcome != "":
		return nil
	case j.outdated:
		return &jobEnd{JobFailed, problemUnknown, "etcd was restored from a backup, so the job's work may be done wholly, partly or not at all: look at the volume"}
	case j.owner.Exists():
		return nil
	}
	return j.endWithoutOwner()
}

// endWithoutOwner returns how the job must end instead of getting another owner, or nil.
func (j *jobEntries) endWithoutOwner() *jobEnd {
	switch rec := &j.rec; {
	case rec.Cancelling && !needsUndo(rec):
		return endCancelled()
	case rec.Attempts == 0 && rec.DeadlineSeconds > 0 && !j.deadline.Exists() && j.kind.Once:
		return &jobEnd{JobFailed, problemFailed, fmt.Sprintf("no owner has begun the job within %d seconds, so nothing was changed: repeat the upload", rec.DeadlineSeconds)}
	case rec.Attempts == 0 && rec.DeadlineSeconds > 0 && !j.deadline.Exists():
		return &jobEnd{JobFailed, problemExpired, fmt.Sprintf("no owner has begun the job within %d seconds: start it again, if necessary with a larger deadline_seconds", rec.DeadlineSeconds)}
	case rec.Attempts > 1 && j.kind.Once:
		return endOfUpload(rec)
	case rec.Claimed && rec.Lost+1 >= MaxLostOwners:
		return &jobEnd{
			JobFailed, problemUnknown, fmt.Sprintf("%d owners have stopped during the job, the last being %s: "+
				"look at their logs and at the volume", MaxLostOwners, rec.Owner),
		}
	}
	return nil
}

// SweepJobs ends the jobs that must end without a report, and removes the oldest finished jobs above
// the limit, until ctx ends. All servers do so.
func (s *Service) SweepJobs(ctx context.Context) error {
	for wait.Sleep(ctx, sweepEvery) == nil {
		if err := s.sweepOnce(ctx); err != nil && ctx.Err() == nil {
			s.Log.Debug("could not end or remove a job; retrying", "error", err)
		}
	}
	return ctx.Err()
}

func (s *Service) sweepOnce(ctx context.Context) error {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	due, orphans, surplus := s.view.JobsToSweep()
	for _, id := range due {
		j, err := s.readJob(ctx, id)
		switch {
		case err != nil:
		case j.dueEnd() != nil:
			err = s.endJob(ctx, s.DB.Begin(), j, j.dueEnd())
		case j.job.ModRevision == orphans[id]:
			err = s.endJob(ctx, s.DB.Begin(), j, endOfOrphan(&j.rec))
		}
		if err != nil && !errors.Is(err, refuse.ErrNotFound) && !errors.Is(err, txn.ErrAgain) {
			return err
		}
	}
	for ids := range slices.Chunk(surplus, sweepBatch) {
		tx := s.DB.Begin()
		for _, id := range ids {
			tx.Delete(schema.PrefixJobs + id) // a finished job never changes
		}
		if err := tx.Commit(ctx); err != nil {
			return err
		}
	}
	return nil
}
