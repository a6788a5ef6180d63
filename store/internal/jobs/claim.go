package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

const (
	// claimPoll is how often a waiting claim looks again although nothing has changed: reservations end by time.
	claimPoll = time.Second
	// maxClaimPause limits the pause after a search without success. The pause grows with the search,
	// so that thousands of jobs that nobody can take don't keep a server busy.
	maxClaimPause = 100 * time.Millisecond
)

// ClaimJobRequest asks for a job. An agent sets DaemonID, a gateway sets VolumeID and WriterID, and
// a command sets JobID.
type ClaimJobRequest struct {
	// ClaimID is a secret UUID. A request with the ID of a valid claim gets that claim again.
	ClaimID string
	Owner   string // for users
	Kinds   []string
	Skip    []string // IDs of jobs

	DaemonID string
	// Stores are the URLs of the folders and buckets that the agent reaches, each with all below it.
	Stores []string
	// Targets are the names of the backup targets whose files the agent has.
	Targets []string
	// BusyTargets are those for which it takes no further job now.
	BusyTargets []string
	// TargetErrors say which of them it can't use fully.
	TargetErrors []schema.TargetError
	// Busy only records which jobs the agent takes.
	Busy bool

	VolumeID, WriterID string
	JobID              string
	// Host and PID name a command's process.
	Host string
	PID  int
}

// JobClaim is a job that the caller owns.
type JobClaim struct {
	Job *Job
	// Left is the time until the job's deadline; nil if the job has none.
	Left *time.Duration
}

func (r *ClaimJobRequest) check() error {
	if n := len(slices.DeleteFunc([]string{r.DaemonID, r.VolumeID, r.JobID}, func(id string) bool { return id == "" })); n != 1 {
		return refuse.Invalid("daemon_id", "exactly one of daemon_id, volume_id and job_id must be set, not %d", n)
	}
	return refuse.CheckUUID("claim_id", r.ClaimID)
}

func (r *ClaimJobRequest) role() string {
	switch {
	case r.DaemonID != "":
		return "agent"
	case r.VolumeID != "":
		return "gateway"
	}
	return "command"
}

// ClaimJob makes the caller the owner of a job.
func (s *Service) ClaimJob(ctx context.Context, r ClaimJobRequest, until <-chan struct{}) (*JobClaim, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	for _, name := range r.Targets {
		r.Stores = append(slices.Clip(r.Stores), targetScheme+name)
	}
	watched, err := s.admitClaimant(ctx, &r)
	if err != nil {
		return nil, err
	}
	for {
		idle := false // a gateway whose volume has no jobs; most are, so they must cost nothing
		changed := s.view.CheckOrSubscribe(watched, func(_ *view.VolumeRow) bool {
			idle = r.VolumeID != "" && s.view.t.Queues[r.VolumeID] == nil
			return false
		})
		begun := time.Now()
		if claim, err := s.claimAny(ctx, &r); claim != nil || err != nil {
			return claim, err
		}
		var poll <-chan time.Time
		if !idle {
			poll = time.After(claimPoll)
			if err := wait.Sleep(ctx, min(maxClaimPause, 20*time.Since(begun))); err != nil {
				return nil, err
			}
		}
		select {
		case <-changed:
		case <-poll:
		case <-ctx.Done():
			return nil, nil //nolint:nilnil // there is no job
		case <-until:
			return nil, nil //nolint:nilnil // there is no job
		}
	}
}

// admitClaimant checks the caller's rights. It returns the subject whose changes may bring a job.
func (s *Service) admitClaimant(ctx context.Context, r *ClaimJobRequest) (string, error) {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	switch {
	case r.DaemonID != "":
		return allJobs, s.view.CheckAgent(ctx, r.DaemonID)
	case r.VolumeID != "":
		_, err := s.ReadOwnVolume(ctx, r.VolumeID)
		return r.VolumeID, err
	}
	j, err := s.readJob(ctx, r.JobID)
	if err != nil {
		return "", err
	}
	if err := s.view.WaitRevision(ctx, j.asOf.Revision); err != nil {
		return "", err
	}
	return j.rec.Volumes[0].VolumeID, s.view.mayControl(ctx, j.id, &j.rec)
}

// claimAny tries the jobs that the view offers to the caller.
func (s *Service) claimAny(ctx context.Context, r *ClaimJobRequest) (*JobClaim, error) {
	// A claim that etcd grants after the caller has left must be in the view when the caller asks again.
	ctx, cancel := s.DB.Deadline(context.WithoutCancel(ctx))
	defer cancel()
	defer s.jobTurns.take(ctx, r.ClaimID)()
	if r.DaemonID != "" {
		if ready, err := s.announceAgent(ctx, r); !ready || err != nil {
			return nil, err
		}
	}
	for _, id := range s.view.jobsFor(ctx, r) {
		end, _ := s.jobTurns.try(id)
		if end == nil {
			continue
		}
		claim, err := s.tryClaim(ctx, id, r)
		if end(); claim != nil ||
			err != nil && !errors.Is(err, refuse.ErrNotFound) && !errors.Is(err, etcd.ErrLeaseLost) {
			return claim, err
		}
	}
	return nil, nil //nolint:nilnil // there is no job
}

// tryClaim returns nil if the job has ended, must end, or has another owner. The view has decided
// that it is the job's turn, which no later change can undo.
func (s *Service) tryClaim(ctx context.Context, id string, r *ClaimJobRequest) (*JobClaim, error) {
	j, err := s.readJob(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case j.isOwnedBy(ctx, r.ClaimID):
		if ttl, err := s.Etcd.RenewLease(ctx, j.owner.Lease); ttl == 0 {
			return nil, err
		}
		return s.claimOf(ctx, j)
	case j.rec.Outcome != "" || j.owner.Exists() || j.dueEnd() != nil || !slices.Contains(r.Kinds, claimedAs(&j.rec)):
		return nil, nil //nolint:nilnil // not this job
	}
	lease, _, err := s.Etcd.GrantLease(ctx, JobClaimTTL)
	if err != nil {
		return nil, err
	}
	next := &j.rec
	if next.Claimed {
		next.Lost++
	}
	if next.StartedAt.IsZero() {
		next.StartedAt = time.Now().UTC()
	}
	next.Attempts++
	next.Claimed, next.Owner, next.WaitsFor, next.Progress = true, r.Owner, "", nil
	next.OwnerRole, next.OwnerHost, next.OwnerPID = r.role(), r.Host, r.PID
	claim := schema.JobOwnerRecord{
		Header: schema.NewHeader(), ClaimID: r.ClaimID, Caller: records.CallerName(ctx), Agent: r.DaemonID != "",
	}
	tx := s.DB.Begin()
	tx.If(j.job.Unchanged()) // each claim rewrites the job, so this stands for the claim's comparison
	tx.Put(j.job.Key, next)
	tx.Put(j.owner.Key, claim, clientv3.WithLease(lease))
	if err := tx.Try(ctx); tx.Revision() == 0 {
		return nil, err // the lease expires
	}
	return s.claimOf(ctx, j)
}

// claimOf returns the answer to a job's owner. etcd extends all leases when its leader changes, so
// the deadline also counts from the moment at which this server first saw the job.
func (s *Service) claimOf(ctx context.Context, j *jobEntries) (*JobClaim, error) {
	claim := &JobClaim{Job: new(publicJob(j.id, &j.rec, true))}
	if j.rec.DeadlineSeconds == 0 {
		return claim, nil
	}
	claim.Left = new(time.Duration)
	if !j.deadline.Exists() {
		return claim, nil
	}
	left, err := s.Etcd.TimeLeft(ctx, j.deadline.Lease)
	if err != nil {
		return nil, etcd.WrapError(ctx, fmt.Sprintf("read the deadline of job %s", j.id), err)
	}
	*claim.Left = max(0, min(left, time.Duration(j.rec.DeadlineSeconds)*time.Second-s.view.jobAge(j.id)))
	return claim, nil
}
