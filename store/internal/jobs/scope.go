package jobs

import (
	"context"
	"encoding/json"
	"slices"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// JobScope is a claim that was valid when a request named it.
type JobScope struct {
	JobID string
	rec   *schema.JobRecord
	held  *etcd.Entry
	agent bool
}

// JobScope checks that the caller owns a job by this claim.
func (s *Service) JobScope(ctx context.Context, jobID, claimID string) (*JobScope, error) {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	j, err := s.readOwnJob(ctx, jobID, claimID)
	if err != nil {
		return nil, err
	}
	if err := s.view.WaitRevision(ctx, j.asOf.Revision); err != nil {
		// the view must have what the owner has done so far
		return nil, err
	}
	return &JobScope{JobID: jobID, rec: &j.rec, held: &j.owner, agent: j.claim.Agent}, nil
}

// Includes reports whether the job needs the volume with this ID: as one of its volumes, or as an origin of one.
func (c *JobScope) Includes(volumeID string) bool {
	return c.rec.Volume(volumeID) != nil || slices.Contains(c.rec.Related, volumeID)
}

// Changes reports whether the volume with this ID is one of the job's own.
func (c *JobScope) Changes(volumeID string) bool { return c.rec.Volume(volumeID) != nil }

// Kind returns the job's kind.
func (c *JobScope) Kind() string { return c.rec.Kind }

// Request returns the job's request.
func (c *JobScope) Request() json.RawMessage { return c.rec.Request }

// IsAgent reports whether the owner is an agent. Other owners have their own rights on the job's volumes.
func (c *JobScope) IsAgent() bool { return c.agent }

// UsesTarget reports whether the job works in a backup target.
func (c *JobScope) UsesTarget() bool { return c.rec.Target != "" }

// Creates reports whether the job creates a volume.
func (c *JobScope) Creates() bool { return c.rec.Creates }

// AsCreator returns the owner's principal with the rights of the job's creator.
func (c *JobScope) AsCreator(owner caller.Principal) caller.Principal {
	if owner.Via == caller.ViaNothing {
		return owner
	}
	owner.Name, owner.Groups, owner.Roles = c.rec.Creator.Name, c.rec.Creator.Groups, []caller.Role{caller.RoleClient}
	if c.rec.Creator.Admin {
		owner.Roles = []caller.Role{caller.RoleAdmin}
	}
	return owner
}

type claimKey struct{}

// Within returns a context whose calls belong to the job. Their transactions fail with ErrJobLost
// unless the claim still holds. They pass the job's lock, and the volume and the snapshots that they
// create get the job's IDs.
func (c *JobScope) Within(ctx context.Context) context.Context {
	if c.rec.Policy != "" {
		ctx = txn.Omitting(ctx, schema.JournalLogOpened, // a follow also marks its import with a snapshot
			schema.JournalVolumeSnapshotCreated, schema.JournalVolumeSnapshotDeleted)
	}
	return context.WithValue(txn.While(ctx, *c.held, lostClaim(c.JobID)), claimKey{}, c)
}

// ClaimIn returns the claim within which a call is made, or nil.
func ClaimIn(ctx context.Context) *JobScope {
	c, _ := ctx.Value(claimKey{}).(*JobScope)
	return c
}

func lostClaim(jobID string) error {
	return refuse.As(ErrJobLost, "job %s has ended, or has another owner: stop working on it", jobID)
}

// NewVolumeID returns the ID for a volume that a job's owner creates, or "" outside a job.
func NewVolumeID(ctx context.Context, name string, from *view.SnapshotOf, adopts bool) (string, error) {
	c := ClaimIn(ctx)
	if c == nil {
		return "", nil
	}
	v, origin := c.rec.Volumes[0], c.rec.Origin
	same := origin == nil && from == nil || origin != nil && from != nil && *from == view.SnapshotOf{
		Volume: origin.VolumeID, Snapshot: origin.SnapshotID,
	}
	if !c.rec.Creates || name != v.Name || adopts || !same {
		return "", refuse.Invalid("name", "job %s does not create this volume", c.JobID)
	}
	return v.VolumeID, nil
}

// WantsEncryption reports whether a call belongs to a job for an encrypted volume.
func WantsEncryption(ctx context.Context) bool {
	var r struct {
		Encrypt   bool   `json:"encrypt"`
		MasterKey string `json:"master_key"`
	}
	c := ClaimIn(ctx)
	return c != nil && json.Unmarshal(c.rec.Request, &r) == nil && (r.Encrypt || r.MasterKey != "")
}

// InheritsMasterKey reports whether a call belongs to a restore whose request names no master key.
func InheritsMasterKey(ctx context.Context) bool {
	var r struct {
		MasterKey string `json:"master_key"`
	}
	c := ClaimIn(ctx)
	return c != nil && c.rec.Kind == "restore" && json.Unmarshal(c.rec.Request, &r) == nil && r.MasterKey == ""
}

// NewSnapshotID returns the ID for a snapshot that a job's owner takes, or "" if it is not the job's snapshot.
func NewSnapshotID(ctx context.Context, volumeID, name string) string {
	c := ClaimIn(ctx)
	if c == nil || c.rec.Kind != "snapshot" {
		return ""
	}
	if v := c.rec.Volume(volumeID); v != nil && v.Snapshot == name {
		return v.SnapshotID
	}
	return ""
}

// AsCluster returns the context for a job that no client has asked for. Its owner acts with an admin's rights.
func AsCluster(ctx context.Context) context.Context {
	return caller.With(ctx, caller.Principal{Name: "graven", Roles: []caller.Role{caller.RoleAdmin}})
}
