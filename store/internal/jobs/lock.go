package jobs

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// An exclusive job locks its volumes from the transaction that creates it to the transaction that
// ends it. The lock is the job's entry in the volume's queue, so it outlasts the job's owners.

// queueEntry is a queue as read from etcd. An empty queue has no key.
type queueEntry struct {
	entry etcd.Entry
	rec   schema.JobQueueRecord
}

func (s *Service) readQueues(ctx context.Context, ids []string) ([]queueEntry, error) {
	keys := make([]string, len(ids))
	for i, id := range ids {
		keys[i] = schema.PrefixJobQueues + id
	}
	es, _, err := s.DB.Read(ctx, keys...)
	if err != nil {
		return nil, err
	}
	queues := make([]queueEntry, len(es))
	for i, e := range es {
		queues[i].entry = e
		if queues[i].rec, err = txn.DecodeIf[schema.JobQueueRecord](e); err != nil {
			return nil, err
		}
	}
	return queues, nil
}

// CheckUnused returns an error if a gateway or a command has the volume open, or a guest may wait for
// its gateway. Otherwise it adds the comparisons that guard this.
func (s *Service) CheckUnused(ctx context.Context, tx *txn.Txn, v *records.OwnVolume, generation uint64) error {
	l := v.Log
	hosts, err := txn.Get[schema.HostsRecord](ctx, s.DB, schema.PrefixHosts+v.ID)
	if err != nil {
		return err
	}
	if hosts.Rec.Publication != nil {
		return refuse.As(refuse.ErrOtherHost, "%s", records.PublishedText(v.Rec.Name))
	}
	if w := l.WriterRec; w != nil && !w.Recovering {
		return &JobError{Err: &refuse.InUseError{LogID: l.ID, Writer: w.Writer}, Text: fmt.Sprintf(
			"volume %s is in use by %q, process %d on host %s: stop its guest and that process, "+
				"and repeat the request", v.Rec.Name, w.Name, w.PID, w.Host)}
	}
	var crashed string
	if host := view.UnclosedGateway(&l.Rec); host != nil {
		crashed = *host
	}
	host, use := hosts.Rec.InGeneration(generation).User(crashed, func(hostlist.Entry) hostlist.Sight {
		return hostlist.Unseen
	})
	if use != hostlist.Unused && v.Rec.DeletingSince.IsZero() {
		return refuse.As(refuse.ErrOtherHost,
			"a guest on host %s may be using volume %s: stop the guest and its gateway, "+
				"then run `graven volume release %[2]s --hostname %[1]s`", host, v.Rec.Name)
	}
	tx.If(l.Entry.Unchanged(), l.Writer.Unchanged(), hosts.Unchanged())
	return nil
}

// CheckLock returns the job that keeps the caller from becoming the writer of a volume's log, or else
// adds the comparison that guards this. A recovering writer may always open the log: it does not
// change the disk, and gives way to the job's owner.
func (s *Service) CheckLock(
	ctx context.Context, tx *txn.Txn, l *records.Log, recovering bool,
) (*schema.QueuedJobRecord, error) {
	id := view.VolumeOfLogName(l.Rec.Name)
	if id == "" || recovering {
		return nil, nil
	}
	queues, err := s.readQueues(ctx, []string{id})
	if err != nil {
		return nil, err
	}
	if lock, c := queues[0].rec.Lock(), ClaimIn(ctx); lock != nil && (c == nil || c.JobID != lock.JobID) {
		return lock, nil
	}
	tx.If(queues[0].entry.Unchanged())
	return nil, nil
}

// PassLock is CheckLock for an open.
func (s *Service) PassLock(
	ctx context.Context, tx *txn.Txn, l *records.Log, v *records.Volume, generation uint64, recovering bool,
) error {
	if c := ClaimIn(ctx); c != nil && c.rec.Generation != generation {
		return lostClaim(c.JobID)
	}
	if v == nil {
		return nil
	}
	if err := s.spareGateway(ctx, l, recovering); err != nil {
		return err
	}
	lock, err := s.CheckLock(ctx, tx, l, recovering)
	if lock == nil {
		return err
	}
	return lockedError(lock, v, l)
}

// lockedError names a writer like a command, since clients expect a writer with ErrLogInUse.
func lockedError(lock *schema.QueuedJobRecord, v *records.Volume, l *records.Log) error {
	return &JobError{
		JobID: lock.JobID, Err: &refuse.InUseError{
			LogID: l.ID, Writer: schema.Writer{
				WriterID: lock.JobID, Name: view.CommandName, Epoch: max(1, l.Rec.Epoch), Since: l.Rec.CreatedAt,
			},
		},
		Text: fmt.Sprintf("job %s (%s) has locked volume %s: wait until the job has ended", lock.JobID, lock.Kind,
			v.Rec.Name),
	}
}

// spareGateway keeps a job's owner from fencing a gateway that may have a guest. An owner of a job
// without a lock opens the log as a recovering writer; it must wait for the gateway's grace. No
// agent may take the log from a gateway that has its lease.
func (s *Service) spareGateway(ctx context.Context, l *records.Log, recovering bool) error {
	c := ClaimIn(ctx)
	if c == nil {
		return nil
	}
	if c.agent && view.IsGateway(l.WriterRec) {
		return &refuse.InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
	}
	if !recovering || l.WriterRec != nil {
		return nil
	}
	if err := s.view.WaitRevision(ctx, l.AsOf.Revision); err != nil {
		return err
	}
	s.view.RLock()
	defer s.view.RUnlock()
	if row := s.view.t.Logs[l.ID]; row != nil && s.view.t.awaitsGateway(row) {
		return &refuse.InUseError{LogID: l.ID, Writer: *row.Rec.Writer}
	}
	return nil
}

// CheckNoOtherJob returns an error if a volume that the caller wants to delete has an unfinished job,
// unless the caller owns a job of the volume. Otherwise it adds the comparison that guards this.
func (s *Service) CheckNoOtherJob(ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log) error {
	queues, err := s.readQueues(ctx, []string{v.ID})
	if err != nil {
		return err
	}
	q, c := queues[0], ClaimIn(ctx)
	switch {
	case len(q.rec.Jobs) == 0, c != nil && c.Changes(v.ID):
		tx.If(q.entry.Unchanged())
		return nil
	case q.rec.Lock() != nil:
		return lockedError(q.rec.Lock(), v, l)
	}
	return conflictError(&q.rec.Jobs[0], v.Rec.Name)
}

func conflictError(other *schema.QueuedJobRecord, volume string) error {
	const text = "job %s (%s) of volume %s has not ended: wait for it, or cancel it"
	return &JobError{other.JobID, fmt.Sprintf(text, other.JobID, other.Kind, volume), ErrJobConflict}
}

// CheckUnlocked returns an error if another job has locked a volume, and otherwise adds the comparison
// that guards this.
func (s *Service) CheckUnlocked(ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log) error {
	lock, err := s.CheckLock(ctx, tx, l, false)
	if lock != nil {
		return lockedError(lock, v, l)
	}
	return err
}

// CheckNotFlattening returns an error if the volume can't be cloned, because a job or its writer
// flattens it. Otherwise it adds the comparison that no such job is created concurrently. The caller
// compares that the volume and its writer are unchanged.
func (s *Service) CheckNotFlattening(ctx context.Context, tx *txn.Txn, v *records.OwnVolume) error {
	if v.Rec.Origin == nil {
		return nil
	}
	queues, err := s.readQueues(ctx, []string{v.ID})
	if err != nil {
		return err
	}
	for _, job := range queues[0].rec.Jobs {
		if job.Kind == view.KindFlatten {
			return refuse.As(refuse.ErrConflict, "job %s flattens volume %s: "+
				"clone the volume when the job has ended, or cancel the job", job.JobID, v.Rec.Name)
		}
	}
	if w := v.Log.WriterRec; w != nil && w.Name == view.FlattenName {
		return refuse.As(refuse.ErrConflict, "volume %s is being flattened: clone it when that is done", v.Rec.Name)
	}
	tx.If(queues[0].entry.Unchanged())
	return nil
}
