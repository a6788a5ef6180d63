package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// CreateJobRequest creates a job.
type CreateJobRequest struct {
	Kind string
	// Volumes has IDs or names. With Creates, it has the name of the volume that the job creates.
	Volumes []string
	Creates bool
	// From is the snapshot that the new volume clones, or nil.
	From *view.SnapshotOf
	// Snapshot is the ID or the name of a snapshot of each volume, or the name of a new snapshot.
	Snapshot      string
	SizeBytes     int64
	WithSnapshots bool
	// Store is the URL of the new volume's store, or the destination of a move.
	Store string
	// Target names a backup target, and Policy the policy that creates the job.
	Target, Policy string
	// Deadline is the time within which the job must begin; 0 for no limit.
	Deadline time.Duration
	// ByCaller keeps agents and gateways from the job at first.
	ByCaller bool
	// NeedsTaker refuses the job with ErrNotServed unless an agent or a gateway can take it.
	NeedsTaker bool
	// Yields has a later job cancel this job, instead of being refused because of it.
	Yields bool
	// Tries names a target that the job's owner should have, if any agent has it.
	Tries string
	// OfGuest keeps the job from owners that lack the kind jobkind.Guest.
	OfGuest bool
	// Request is passed to the job's owners.
	Request json.RawMessage
	// IfMatch is the ModRevision that the first volume must have, or 0.
	IfMatch int64
	// Precondition, unless nil, must hold for the first volume of an exclusive job. With Creates, it gets nil.
	Precondition func(*VolumeVersion) bool
	// RequestHash distinguishes requests with the same IdempotencyKey.
	IdempotencyKey, RequestHash string
}

// CreateJob records a job.
func (s *Service) CreateJob(ctx context.Context, r CreateJobRequest) (*Job, error) {
	kind := jobkind.Of(r.Kind)
	switch {
	case kind.Name == "":
		return nil, refuse.Invalid("kind", "%q is no kind of job", refuse.Clip(r.Kind))
	case len(r.Volumes) == 0 || len(r.Volumes) > MaxJobVolumes || r.Creates && len(r.Volumes) > 1:
		return nil, refuse.Invalid("volumes", "must be 1 to %d volumes, not %d", MaxJobVolumes, len(r.Volumes))
	}
	if err := refuse.CheckIdempotencyKey(r.IdempotencyKey); err != nil {
		return nil, err
	}
	job, err := s.create(ctx, r, kind)
	for range r.Volumes { // each may have a job that yields
		if r.Yields || !s.displaces(ctx, err) {
			break
		}
		job, err = s.create(ctx, r, kind)
	}
	if r.Policy == "" && s.view.outwaits(ctx, err) {
		return s.create(ctx, r, kind)
	}
	return job, err
}

func (s *Service) create(ctx context.Context, r CreateJobRequest, kind jobkind.Kind) (*Job, error) {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	c := &jobCreation{s: s, req: r, kind: kind, hash: records.RequestHash(ctx, "job", r.RequestHash)}
	c.req.Volumes = slices.Clone(r.Volumes)
	defer s.jobTurns.take(ctx, r.Volumes[0])()
	var job *Job
	err := s.DB.Run(ctx, "create a job for volume "+refuse.Clip(r.Volumes[0]),
		func(ctx context.Context, tx *txn.Txn) (err error) {
			c.tx = tx
			job, err = c.try(ctx)
			return err
		})
	return job, err
}

// jobCreation is one call of CreateJob.
type jobCreation struct {
	s    *Service
	req  CreateJobRequest
	kind jobkind.Kind
	hash string

	// Of the present attempt.
	id  string
	rec schema.JobRecord
	tx  *txn.Txn
}

func (c *jobCreation) try(ctx context.Context) (*Job, error) {
	s, r := c.s, &c.req
	idem, restored := records.IdempotencyOf(ctx, r.IdempotencyKey), txn.Raw(schema.KeyRestored)
	at, err := s.DB.Load(ctx, idem.Places(restored)...)
	if err != nil {
		return nil, err
	}
	if id, err := records.Replay[string](idem.Mine(), c.hash); err != nil {
		return nil, err
	} else if id != nil {
		first, err := s.ReadJob(ctx, *id)
		if err != nil {
			return nil, err
		}
		if first.Repeated = true; !c.kind.Once || first.Problem == "" || first.Problem == problemUnknown {
			return first, nil
		}
	}
	if err := c.begin(ctx, at, restored.Exists()); err != nil {
		return nil, err
	}
	add := c.addVolumes
	if r.Creates {
		add = c.addNewVolume
	} else if c.kind.InTarget {
		add = c.addStoredVolume
	}
	if err := add(ctx); err != nil {
		return nil, s.UnlessOvertaken(ctx, idem, err)
	}
	if err := s.checkQuotas(ctx, r); err != nil {
		return nil, err
	}
	if r.NeedsTaker {
		if err := s.view.checkTaker(&c.rec); err != nil {
			return nil, err
		}
	}
	if err := c.addDeadline(ctx); err != nil {
		return nil, err
	}
	s.Remember(c.tx, idem, c.hash, c.id)
	c.tx.Put(schema.PrefixJobs+c.id, c.rec)
	if err := c.tx.Commit(ctx); err != nil {
		return nil, err
	}
	job := s.jobAfter(c.id, &c.rec, false)
	job.created = c.tx.Revision()
	return job, nil
}

// begin starts an attempt, unless the cluster takes no such job now.
func (c *jobCreation) begin(ctx context.Context, at txn.Point, restored bool) error {
	s, r := c.s, &c.req
	ident, err := s.Rollback.IdentityIn(ctx, at)
	if err != nil {
		return err
	}
	if err := s.view.WaitRevision(ctx, at.Revision); err != nil {
		return err
	}
	if err := s.view.MayCreateJob(records.CallerName(ctx)); err != nil {
		return err
	}
	p, _ := caller.In(ctx)
	c.id = uuid.Must(uuid.NewV7()).String()
	c.rec = schema.JobRecord{
		Header: schema.NewHeader(), Kind: r.Kind, Creates: r.Creates, Store: r.Store, Request: r.Request, ByCaller: r.ByCaller,
		Creator:    schema.JobCreator{Name: p.Name, Groups: p.Groups, Admin: p.Is(caller.RoleAdmin)},
		Generation: ident.Generation, DeadlineSeconds: etcd.WholeSeconds(r.Deadline), CreatedAt: time.Now().UTC(),
	}
	c.rec.Policy, c.rec.Yields, c.rec.OfGuest, c.rec.Tries = r.Policy, r.Yields, r.OfGuest, r.Tries
	if err := c.addTarget(); err != nil || !c.kind.Exclusive {
		return err
	}
	if restored {
		return refuse.As(ErrJobsUnavailable, "etcd was restored less than a minute ago, "+
			"so it may not know all guests yet: repeat the request in a minute")
	}
	c.tx.If(at.Cluster.Unchanged())
	return nil
}

// addNewVolume adds a volume that does not exist yet.
func (c *jobCreation) addNewVolume(ctx context.Context) error {
	s, r, name := c.s, &c.req, c.req.Volumes[0]
	if refuse.IsUUID(name) {
		return refuse.Invalid("volume", "must not be a UUID, because volume IDs are UUIDs; choose another name")
	}
	if err := refuse.CheckID("volume", name); err != nil {
		return err
	}
	if r.IfMatch != 0 || r.Precondition != nil && !r.Precondition(nil) {
		return fmt.Errorf("volume %s does not exist yet: %w", name, refuse.ErrPrecondition)
	}
	c.rec.Volumes = []schema.JobVolume{{VolumeID: uuid.NewString(), Name: name}}
	if r.From != nil {
		if err := c.addOrigin(ctx); err != nil {
			return err
		}
	}
	if err := c.enqueue(ctx); err != nil { // first, since a job that has just ended has created its volume
		return err
	}
	named := txn.Raw(schema.PrefixVolumeNames + name)
	_, err := s.DB.Load(ctx, named)
	if err == nil && named.Exists() {
		err = s.view.NameTaken(name)
	}
	return err
}

func (c *jobCreation) addOrigin(ctx context.Context) error {
	v, err := c.s.ReadForSnapshot(ctx, c.req.From.Volume)
	if err != nil {
		return err
	}
	if err := v.Log.CheckNotServed(); err != nil {
		return err
	}
	if err := c.s.CheckNotFlattening(ctx, txn.Unguarded(), v); err != nil { // the creation of the volume checks again
		return err
	}
	c.rec.Origin = &schema.JobVolume{VolumeID: v.ID, Name: v.Rec.Name}
	c.rec.Store, c.rec.Related = v.Rec.Stores[0].URL, append(c.s.view.OriginIDs(v.ID), v.ID)
	if from := records.FindSnapshot(v.Snapshots, c.req.From.Snapshot); from != nil && !v.Outdated {
		if size := c.req.SizeBytes; size != 0 && size < from.SizeBytes {
			return refuse.Invalid("size_bytes", "must be at least %d, the size of snapshot %s, not %d", from.SizeBytes,
				from.Name, size)
		}
	}
	return chooseSnapshot(v, c.req.From.Snapshot, c.rec.Origin)
}

// addVolumes adds volumes that exist.
func (c *jobCreation) addVolumes(ctx context.Context) error {
	r := &c.req
	volumes := make([]*records.OwnVolume, len(r.Volumes))
	for i, idOrName := range r.Volumes {
		v, err := c.s.ReadOwnVolume(ctx, idOrName)
		switch {
		case err != nil:
			return err
		case !v.Rec.DeletingSince.IsZero() && r.Kind != KindDelete:
			return fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, refuse.ErrConflict)
		case v.Rec.Standby && c.kind.OnPrimary:
			return v.CheckPrimary()
		case v.Log.Unleased != nil: // the job would wait for an operator
			return v.Log.CheckNotServed()
		case c.rec.Volume(v.ID) != nil:
			return refuse.Invalid("volumes", "must name volume %s only once", v.Rec.Name)
		case i == 0 && r.IfMatch != 0 && r.IfMatch != v.Entry.ModRevision:
			return fmt.Errorf("volume %s was changed: %w", v.Rec.Name, refuse.ErrPrecondition)
		case i == 0 && r.IfMatch != 0:
			c.tx.If(v.Entry.Unchanged())
		}
		r.Volumes[i], volumes[i] = v.ID, v // only once: another volume may take the name before a retry
		c.rec.Volumes = append(c.rec.Volumes, schema.JobVolume{
			VolumeID: v.ID, Name: v.Rec.Name, SizeBytes: v.Rec.SizeBytes,
		})
		c.rec.Related = append(c.rec.Related, c.s.view.OriginIDs(v.ID)...)
	}
	if err := c.checkPrecondition(ctx, volumes[0]); err != nil {
		return err
	}
	if err := c.enqueue(ctx); err != nil { // first, since the job that is in the way explains most
		return err
	}
	for i, v := range volumes {
		if err := c.admit(ctx, v, &c.rec.Volumes[i]); err != nil {
			return err
		}
		if to := &c.rec.Volumes[i]; r.Kind == "snapshot" {
			id := imported.InMoment(uuid.MustParse(to.SnapshotID), uuid.MustParse(c.rec.Volumes[0].SnapshotID))
			to.SnapshotID = uuid.UUID(id).String()
		}
	}
	return nil
}

func (c *jobCreation) admit(ctx context.Context, v *records.OwnVolume, to *schema.JobVolume) error {
	if c.kind.Exclusive {
		if err := c.s.CheckUnused(ctx, c.tx, v, c.rec.Generation); err != nil {
			return err
		}
	}
	if c.req.Kind == view.KindFlatten && v.Rec.Origin != nil {
		if err := c.s.CheckFlattenable(ctx, c.tx, v.Volume, v.Log); err != nil {
			return err
		}
	}
	if c.req.Kind == "move" && c.req.Store != v.Rec.Stores[0].URL {
		if err := c.s.CheckMovable(ctx, txn.Unguarded(), v.Volume, v.Log); err != nil { // the move checks again
			return err
		}
	}
	if admit := admissionOf(c.req.Kind); admit != nil {
		return admit(&c.req, v, to)
	}
	return nil
}

// enqueue appends the job to its queues.
func (c *jobCreation) enqueue(ctx context.Context) error {
	queues, err := c.s.readQueues(ctx, c.rec.QueueIDs())
	if err != nil {
		return err
	}
	mine := schema.QueuedJobRecord{JobID: c.id, Kind: c.rec.Kind, Long: c.kind.Background, Locks: c.kind.Exclusive}
	for i, q := range queues {
		name := c.rec.Volumes[min(i, len(c.rec.Volumes)-1)].Name
		for _, other := range q.rec.Jobs {
			if mine.Locks || other.Locks || mine.Long && other.Long || c.rec.Creates {
				return conflictError(&other, name)
			}
		}
		if len(q.rec.Jobs) >= MaxVolumeJobs {
			return refuse.As(ErrTooManyJobs, "volume %s has %d unfinished jobs, which is the limit: "+
				"repeat the request when some have ended", name, MaxVolumeJobs)
		}
		c.tx.If(q.entry.Unchanged())
		c.tx.Put(q.entry.Key, schema.JobQueueRecord{Header: schema.NewHeader(), Jobs: append(q.rec.Jobs, mine)})
	}
	return nil
}

func (c *jobCreation) addDeadline(ctx context.Context) error {
	if c.req.Deadline == 0 {
		return nil
	}
	lease, _, err := c.s.Etcd.GrantLease(ctx, c.req.Deadline) // if it is not used, it expires
	c.tx.Put(schema.PrefixJobDeadlines+c.id, schema.NewHeader(), clientv3.WithLease(lease))
	return err
}

// MayCreateJob returns an error if the cluster takes no job now.
func (v *View) MayCreateJob(creator string) error {
	v.RLock()
	defer v.RUnlock()
	if v.t.unfinished.Len() >= MaxJobs {
		return refuse.As(ErrTooManyJobs, "the cluster has %d unfinished jobs, which is the limit: "+
			"repeat the request when some have ended", MaxJobs)
	}
	if v.t.creators[creator] >= MaxClientJobs {
		return refuse.As(ErrTooManyJobs, "%q has %d unfinished jobs, which is the limit for one client: "+
			"repeat the request when some have ended", creator, MaxClientJobs)
	}
	return nil
}
