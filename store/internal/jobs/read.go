package jobs

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// jobEntries holds a job's records, as read from etcd.
type jobEntries struct {
	id                   string
	job, owner, deadline etcd.Entry
	rec                  schema.JobRecord
	claim                schema.JobOwnerRecord // empty without an owner
	kind                 jobkind.Kind
	outdated             bool // the job is of an earlier cluster generation
	asOf                 txn.Point
}

func (s *Service) readJob(ctx context.Context, id string) (*jobEntries, error) {
	if err := refuse.CheckUUID("job_id", id); err != nil {
		return nil, err
	}
	job := txn.At[schema.JobRecord](schema.PrefixJobs + id)
	owner := txn.At[schema.JobOwnerRecord](schema.PrefixJobOwners + id)
	deadline := txn.Raw(schema.PrefixJobDeadlines + id)
	at, err := s.DB.Load(ctx, job, owner, deadline)
	if err != nil {
		return nil, err
	}
	if !job.Exists() {
		return nil, fmt.Errorf("job %s: %w", id, refuse.ErrNotFound)
	}
	ident, err := s.Rollback.IdentityIn(ctx, at)
	if err != nil {
		return nil, err
	}
	j := &jobEntries{id: id, job: job.Entry, owner: owner.Entry, deadline: deadline.Entry, asOf: at}
	j.rec, j.claim = job.Rec, owner.Rec
	j.kind = jobkind.Of(j.rec.Kind)
	j.outdated = j.rec.Generation != ident.Generation
	return j, nil
}

// readOwnJob reads a job that the caller owns by this claim.
func (s *Service) readOwnJob(ctx context.Context, id, claimID string) (*jobEntries, error) {
	j, err := s.readJob(ctx, id)
	if errors.Is(err, refuse.ErrNotFound) || err == nil && !j.isOwnedBy(ctx, claimID) {
		return nil, lostClaim(id)
	}
	return j, err
}

func (j *jobEntries) isOwnedBy(ctx context.Context, claimID string) bool {
	return j.owner.Exists() && !j.outdated && j.claim.Caller == records.CallerName(ctx) &&
		subtle.ConstantTimeCompare([]byte(j.claim.ClaimID), []byte(claimID)) == 1
}

// ReadJob returns a job as etcd has it now.
func (s *Service) ReadJob(ctx context.Context, id string) (*Job, error) {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	j, err := s.readJob(ctx, id)
	if err != nil {
		return nil, err
	}
	if err := s.view.WaitRevision(ctx, j.asOf.Revision); err != nil {
		return nil, err
	}
	return s.jobAfter(id, &j.rec, j.owner.Exists()), nil
}

// jobAfter returns the public form of a record that was just read or written.
func (s *Service) jobAfter(id string, rec *schema.JobRecord, owned bool) *Job {
	job := publicJob(id, rec, owned)
	if shown, _ := s.view.Job(id); job.State == JobWaiting {
		job.WaitsFor, job.NeedsOwner = shown.WaitsFor, shown.NeedsOwner
	}
	s.view.RLock()
	defer s.view.RUnlock()
	job.Detail = s.view.t.detailOf(id, rec)
	return &job
}

// mayControl returns an error unless the caller has created the job, owns all its volumes, or is an admin.
func (v *View) mayControl(ctx context.Context, id string, rec *schema.JobRecord) error {
	p, ok := caller.In(ctx)
	if !ok || p.Is(caller.RoleAdmin) || p.Is(caller.RoleClient) && p.Name != "" && p.Name == rec.Creator.Name {
		return nil
	}
	v.RLock()
	defer v.RUnlock()
	for _, one := range rec.Volumes {
		if l := v.t.VolumeLog(one.VolumeID); l == nil || !records.IsOwnedBy(l.Rec, p) {
			return refuse.As(refuse.ErrForeignLog, "%s has not created job %s, and does not own volume %s", p, id,
				one.Name)
		}
	}
	return nil
}
