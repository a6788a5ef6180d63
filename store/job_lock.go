package store

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/volume/hostlist"
)

// An exclusive job locks its volumes from the transaction that creates it to the transaction that
// ends it. The lock is the job's entry in the volume's queue, so it outlasts the job's owners.

// queueEntry is a queue as read from etcd. An empty queue has no key.
type queueEntry struct {
	entry etcd.Entry
	rec   schema.JobQueueRecord
}

func (s *Store) readQueues(ctx context.Context, ids []string) ([]queueEntry, error) {
	keys := make([]string, len(ids))
	for i, id := range ids {
		keys[i] = schema.PrefixJobQueues + id
	}
	es, _, err := s.db.Read(ctx, keys...)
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

// checkUnused returns an error if a gateway or a command has the volume open, or a guest may wait for
// its gateway. Otherwise it adds the comparisons that guard this.
func (s *Store) checkUnused(ctx context.Context, tx *txn.Txn, v *snapshotVolume, generation uint64) error {
	l := v.log
	hosts, err := txn.Get[schema.HostsRecord](ctx, s.db, schema.PrefixHosts+v.id)
	if err != nil {
		return err
	}
	if hosts.Rec.Publication != nil {
		return &messageError{ErrOtherHost, publishedText(v.rec.Name)}
	}
	if w := l.writerRec; w != nil && !w.Recovering {
		return &JobError{Err: &InUseError{LogID: l.id, Writer: w.Writer}, Text: fmt.Sprintf(
			"volume %s is in use by %q, process %d on host %s: stop its guest and that process, and repeat the request", v.rec.Name, w.Name, w.PID, w.Host)}
	}
	var crashed string
	if host := unclosedGateway(&l.rec); host != nil {
		crashed = *host
	}
	host, use := hosts.Rec.InGeneration(generation).User(crashed, func(hostlist.Entry) hostlist.Sight { return hostlist.Unseen })
	if use != hostlist.Unused && v.rec.DeletingSince.IsZero() {
		return &messageError{ErrOtherHost, fmt.Sprintf("a guest on host %s may be using volume %s: stop the guest and its gateway, "+
			"then run `graven volume release %[2]s --hostname %[1]s`", host, v.rec.Name)}
	}
	tx.If(l.log.Unchanged(), l.writer.Unchanged(), hosts.Unchanged())
	return nil
}

// lockOutOlderServers stops servers that would ignore a lock. seen is the revision at which no such
// server was announced.
func lockOutOlderServers(tx *txn.Txn, cluster etcd.Entry, seen int64) error {
	rec, err := txn.Decode[schema.ClusterRecord](cluster)
	tx.If(cluster.Unchanged())
	if err != nil || rec.V == schema.LockedVersion {
		return err
	}
	rec.V = schema.LockedVersion
	tx.If(txn.NothingNewer(schema.PrefixServers, seen))
	tx.Put(cluster.Key, rec)
	return nil
}

// checkLock returns the job that keeps the caller from becoming the writer of a volume's log, or else
// adds the comparison that guards this. A recovering writer may always open the log: it does not
// change the disk, and gives way to the job's owner.
func (s *Store) checkLock(ctx context.Context, tx *txn.Txn, l *logEntries, recovering bool) (*schema.QueuedJobRecord, error) {
	id := volumeOfLogName(l.rec.Name)
	if id == "" || recovering {
		return nil, nil
	}
	queues, err := s.readQueues(ctx, []string{id})
	if err != nil {
		return nil, err
	}
	if lock, c := queues[0].rec.Lock(), claimIn(ctx); lock != nil && (c == nil || c.jobID != lock.JobID) {
		return lock, nil
	}
	tx.If(queues[0].entry.Unchanged())
	return nil, nil
}

// passLock is checkLock for an open.
func (s *Store) passLock(ctx context.Context, tx *txn.Txn, o *opening, l *logEntries, v *volumeEntries) (err error) {
	if c := claimIn(ctx); c != nil && c.rec.Generation != o.ident.generation {
		return lostClaim(c.jobID)
	}
	if v == nil {
		return nil
	}
	if err := s.spareGateway(ctx, o, l); err != nil {
		return err
	}
	lock, err := s.checkLock(ctx, tx, l, o.req.Recovering)
	if lock == nil {
		return err
	}
	return lockedError(lock, v, l)
}

// lockedError names a writer like a command, since clients expect a writer with ErrLogInUse.
func lockedError(lock *schema.QueuedJobRecord, v *volumeEntries, l *logEntries) error {
	return &JobError{
		JobID: lock.JobID, Err: &InUseError{LogID: l.id, Writer: Writer{WriterID: lock.JobID, Name: commandName, Epoch: max(1, l.rec.Epoch), Since: l.rec.CreatedAt}},
		Text: fmt.Sprintf("job %s (%s) has locked volume %s: wait until the job has ended", lock.JobID, lock.Kind, v.rec.Name),
	}
}

// spareGateway keeps a job's owner from fencing a gateway that may have a guest. An owner of a job
// without a lock opens the log as a recovering writer; it must wait for the gateway's grace. No
// agent may take the log from a gateway that has its lease.
func (s *Store) spareGateway(ctx context.Context, o *opening, l *logEntries) error {
	c := claimIn(ctx)
	if c == nil {
		return nil
	}
	if c.agent && isGateway(l.writerRec) {
		return &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
	}
	if !o.req.Recovering || l.writerRec != nil {
		return nil
	}
	if err := s.view.WaitRevision(ctx, l.asOf.Revision); err != nil {
		return err
	}
	s.view.mu.RLock()
	defer s.view.mu.RUnlock()
	if row := s.view.t.logs[l.id]; row != nil && s.view.t.awaitsGateway(row) {
		return &InUseError{LogID: l.id, Writer: *row.rec.Writer}
	}
	return nil
}

// checkNoOtherJob returns an error if a volume that the caller wants to delete has an unfinished job,
// unless the caller owns a job of the volume. Otherwise it adds the comparison that guards this.
func (s *Store) checkNoOtherJob(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries) error {
	queues, err := s.readQueues(ctx, []string{v.id})
	if err != nil {
		return err
	}
	q, c := queues[0], claimIn(ctx)
	switch {
	case len(q.rec.Jobs) == 0, c != nil && c.Changes(v.id):
		tx.If(q.entry.Unchanged())
		return nil
	case q.rec.Lock() != nil:
		return lockedError(q.rec.Lock(), v, l)
	}
	return conflictError(&q.rec.Jobs[0], v.rec.Name)
}

func conflictError(other *schema.QueuedJobRecord, volume string) error {
	const text = "job %s (%s) of volume %s has not ended: wait for it, or cancel it"
	return &JobError{other.JobID, fmt.Sprintf(text, other.JobID, other.Kind, volume), ErrJobConflict}
}

// checkUnlocked returns an error if another job has locked a volume, and otherwise adds the comparison
// that guards this.
func (s *Store) checkUnlocked(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries) error {
	lock, err := s.checkLock(ctx, tx, l, false)
	if lock != nil {
		return lockedError(lock, v, l)
	}
	return err
}
