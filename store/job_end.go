package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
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
func (s *Store) endJob(ctx context.Context, j *jobEntries, end *jobEnd) (bool, error) {
	queues, err := s.readQueues(ctx, j.rec.QueueIDs())
	if err != nil {
		return false, err
	}
	lease, err := s.jobLease.ID(ctx)
	if err != nil {
		return false, err
	}
	rec := &j.rec
	rec.Outcome, rec.Problem, rec.Detail, rec.EndedAt = string(end.state), end.problem, end.detail, time.Now().UTC()
	rec.Progress, rec.WaitsFor = nil, ""
	cmps := []clientv3.Cmp{j.job.Unchanged()}
	ops := []clientv3.Op{put(j.job.Key, rec, clientv3.WithLease(lease)), clientv3.OpDelete(j.owner.Key), clientv3.OpDelete(j.deadline.Key)}
	for _, q := range queues {
		op := clientv3.OpDelete(q.entry.Key)
		if q.rec.Jobs = slices.DeleteFunc(q.rec.Jobs, func(one schema.QueuedJobRecord) bool { return one.JobID == j.id }); len(q.rec.Jobs) > 0 {
			op = put(q.entry.Key, q.rec)
		}
		cmps, ops = append(cmps, q.entry.Unchanged()), append(ops, op)
	}
	if j.kind.once && end.state == JobDone {
		change, err := s.touchVolume(ctx, rec.Volumes[0].VolumeID)
		if err != nil {
			return false, err
		}
		cmps, ops = append(cmps, change.cmps...), append(ops, change.ops...)
	}
	_, ok, err := s.commit(ctx, cmps, ops)
	return ok, err // the leases of the claim and the deadline expire
}

// CancelJob cancels a job that has not begun, and asks the owner of a job that can stop at any point
// to stop. With abandon it also ends any other job, whose outcome is then unknown.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict if the job has begun, or has ended in
// another way; ErrUnavailable.
func (s *Store) CancelJob(ctx context.Context, id string, abandon bool) (job *Job, err error) {
	ctx, cancel := s.call(ctx)
	defer cancel()
	err = etcd.Retry(ctx, fmt.Errorf("cancel job %s: %w", id, ErrConflict), func() (bool, error) {
		j, err := s.readJob(ctx, id)
		if err != nil {
			return false, err
		}
		if err := s.view.mayControl(ctx, id, &j.rec); err != nil {
			return false, err
		}
		ok, err := s.tryCancelJob(ctx, j, abandon)
		job = s.jobAfter(id, &j.rec, j.owner.Exists())
		return ok, err
	})
	if err != nil {
		return nil, err
	}
	return job, nil
}

func (s *Store) tryCancelJob(ctx context.Context, j *jobEntries, abandon bool) (bool, error) {
	switch rec := &j.rec; {
	case rec.Outcome == string(JobCancelled), abandon && rec.Problem == problemUnknown:
		return true, nil
	case rec.Outcome != "":
		return false, &messageError{ErrConflict, fmt.Sprintf("job %s has ended: its state is %s", j.id, rec.Outcome)}
	case j.outdated:
		return s.endJob(ctx, j, j.dueEnd())
	case rec.Attempts == 0, j.kind.stoppable && !j.owner.Exists():
		return s.endJob(ctx, j, endCancelled())
	case abandon && j.kind.long: // the request does not say why
		return s.endJob(ctx, j, &jobEnd{JobFailed, problemUnknown, "a client has ended the job, or is deleting its volume, so its work may be done wholly, partly or not at all"})
	case abandon:
		return s.endJob(ctx, j, &jobEnd{JobFailed, problemUnknown, "a client has abandoned the job, so its work may be done wholly, partly or not at all: look at the volume"})
	case !j.kind.stoppable:
		return false, &messageError{ErrConflict, fmt.Sprintf("job %s (%s) has begun, and may have changed volume %s: wait for its end, or abandon it", j.id, rec.Kind, rec.Volumes[0].Name)}
	case rec.Cancelling:
		return true, nil
	}
	j.rec.Cancelling = true
	_, ok, err := s.commit(ctx, []clientv3.Cmp{j.job.Unchanged()}, []clientv3.Op{put(j.job.Key, j.rec)})
	return ok, err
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
	case rec.Cancelling:
		return endCancelled()
	case rec.Attempts == 0 && rec.DeadlineSeconds > 0 && !j.deadline.Exists() && j.kind.once:
		return &jobEnd{JobFailed, problemFailed, fmt.Sprintf("no owner has begun the job within %d seconds, so nothing was changed: repeat the upload", rec.DeadlineSeconds)}
	case rec.Attempts == 0 && rec.DeadlineSeconds > 0 && !j.deadline.Exists():
		return &jobEnd{JobFailed, problemExpired, fmt.Sprintf("no owner has begun the job within %d seconds: start it again, if necessary with a larger deadline_seconds", rec.DeadlineSeconds)}
	case rec.Attempts > 1 && j.kind.once:
		return endOfUpload(rec)
	case rec.Claimed && rec.Lost+1 >= maxLostOwners:
		return &jobEnd{JobFailed, problemUnknown, fmt.Sprintf("%d owners have stopped during the job, the last being %s: look at their logs and at the volume", maxLostOwners, rec.Owner)}
	}
	return nil
}

// sweepJobs ends the jobs that must end without a report, and removes the oldest finished jobs above
// the limit, until ctx ends. All servers do so, since the leader may be of another release.
func (s *Store) sweepJobs(ctx context.Context) error {
	for etcd.Sleep(ctx, sweepEvery) == nil {
		if err := s.sweepOnce(ctx); err != nil && ctx.Err() == nil {
			s.log.Debug("could not end or remove a job; retrying", "error", err)
		}
	}
	return ctx.Err()
}

func (s *Store) sweepOnce(ctx context.Context) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	due, orphans, surplus := s.view.jobsToSweep()
	for _, id := range due {
		j, err := s.readJob(ctx, id)
		switch {
		case err != nil:
		case j.dueEnd() != nil:
			_, err = s.endJob(ctx, j, j.dueEnd())
		case j.job.ModRevision == orphans[id]:
			_, err = s.endJob(ctx, j, endOfOrphan(&j.rec))
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
	}
	for ids := range slices.Chunk(surplus, sweepBatch) {
		ops := make([]clientv3.Op, len(ids))
		for i, id := range ids {
			ops[i] = clientv3.OpDelete(schema.PrefixJobs + id) // a finished job never changes
		}
		if _, _, err := s.commit(ctx, nil, ops); err != nil {
			return err
		}
	}
	return nil
}
