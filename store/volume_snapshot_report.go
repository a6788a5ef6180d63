package store

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// SnapshotReport is a gateway's report about the snapshots of its volume.
type SnapshotReport struct {
	// Snapshots is the full list, the oldest first; nil if it is unchanged. CreatedAt is used only
	// for new snapshots.
	Snapshots []Snapshot
	// SizeBytes is the size of the disk. It is ignored if it is 0 or Snapshots is nil.
	SizeBytes int64
	// Deleting has the IDs of the snapshots that the gateway is about to delete. They can't be
	// cloned any more, and the holds for their waiting clones precede all other tasks. It is
	// ignored if Snapshots is nil.
	Deleting []string
	// Waits says that the gateway polls for tasks. It is ignored if Snapshots is nil.
	Waits bool
	// Number counts the different lists and sizes that the gateway has reported.
	Number int64
	// RolledBackTo names the snapshot to which the disk was rolled back just now, or is "".
	RolledBackTo string
	// Result is the result of the gateway's latest task, or nil.
	Result *SnapshotTaskResult
}

// ReportSnapshots records what a gateway reports about the snapshots of its volume. w is the writer
// of the volume's log; its Log field is not used. A list that is older than the recorded one is
// ignored, and so is the result of a task whose client has given up.
//
// Errors: those of ReportVolume.
func (s *Store) ReportSnapshots(ctx context.Context, idOrName string, w WriterRef, r SnapshotReport) error {
	if err := r.check(); err != nil {
		return err
	}
	return s.db.Run(ctx, "report on the snapshots of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		taskID := ""
		if r.Result != nil {
			taskID = r.Result.TaskID
		}
		whole, changed := txn.Raw(schema.PrefixSnapshots+v.id), txn.Raw(schema.PrefixSnapshotChanges+v.id)
		task := txn.At[schema.SnapshotTaskRecord](schema.SnapshotTaskKey(v.id, taskID))
		clone := txn.At[schema.CloneRecord](schema.CloneKey(v.id, taskID))
		l, err := s.readLog(ctx, v.rec.LogID, whole, changed, task, clone)
		if err != nil {
			return err
		}
		if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
			return err
		}
		if err := l.checkWriter(w); err != nil {
			return err
		}
		list, err := decodeSnapshotList(whole.Entry, changed.Entry)
		if err != nil {
			return err
		}
		return s.trySnapshots(ctx, tx, v, l, reportedOn{list, task, clone}, &r)
	})
}

func (r *SnapshotReport) check() error {
	if n := max(len(r.Snapshots), len(r.Deleting)); n > MaxSnapshots {
		return invalid("snapshots", "must be at most %d, not %d", MaxSnapshots, n)
	}
	if r.SizeBytes != 0 {
		if err := checkVolumeSize(r.SizeBytes); err != nil {
			return err
		}
	}
	for i := range r.Snapshots {
		one := &r.Snapshots[i]
		if err := checkUUID("snapshots.snapshot_id", one.SnapshotID); err != nil {
			return err
		}
		if err := checkSnapshotName("snapshots.name", one.Name); err != nil {
			return err
		}
	}
	for _, id := range r.Deleting {
		if err := checkUUID("deleting", id); err != nil {
			return err
		}
	}
	if r.RolledBackTo != "" {
		if err := checkSnapshotName("rolled_back_to", r.RolledBackTo); err != nil {
			return err
		}
	}
	if r.Result == nil {
		return nil
	}
	if len(r.Result.Error) > maxVolumeDetail {
		return invalid("result.error", "must have at most %d bytes, not %d", maxVolumeDetail, len(r.Result.Error))
	}
	return checkUUID("result.task_id", r.Result.TaskID)
}

// reportedOn has the records that a report on snapshots can change.
type reportedOn struct {
	list  *snapshotList
	task  *txn.Row[schema.SnapshotTaskRecord]
	clone *txn.Row[schema.CloneRecord]
}

// trySnapshots writes what a report changes.
func (s *Store) trySnapshots(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries, on reportedOn, r *SnapshotReport) error {
	before, task, clone, done := on.list, on.task, on.clone, on.task.Rec
	after, size := r.apply(&before.SnapshotsRecord, l.rec.Epoch, v.rec.SizeBytes)
	switch {
	case size != v.rec.SizeBytes: // older servers must see the new number
		tx.Do(before.putWhole(after)...)
	case after != &before.SnapshotsRecord:
		s.putSnapshots(tx, before, after, l.asOf.Cluster)
	}
	tx.If(before.unchanged()...)
	tx.If(l.log.Unchanged())
	entries := r.entries(ctx, before.Snapshots, after.Snapshots, &done)
	if size != v.rec.SizeBytes {
		next := v.rec
		next.SizeBytes = size
		tx.If(v.volume.Unchanged())
		tx.Put(v.volume.Key, next)
		entries = append(entries, snapshotTaskEntry(ctx, &done, JournalVolumeResized, resizeDetail(v.rec.SizeBytes, size)))
	}
	if r.RolledBackTo != "" && !l.rec.Rewritten && l.rec.Writer.Name == commandName { // an older command did not announce the rollback
		next := l.rec
		next.Rewritten = true
		tx.Put(l.log.Key, next)
	}
	if task.Exists() && done.Result == nil {
		done.Result, done.Taken = r.Result, findSnapshot(after.Snapshots, done.SnapshotID)
		tx.If(task.Unchanged())
		tx.Put(task.Key, done, clientv3.WithLease(task.Lease))
	}
	if clone.Exists() {
		if op, ok := applyCloneResult(clone.Rec, clone.Key, r.Result); ok {
			tx.If(clone.Unchanged())
			tx.Do(op)
		}
	}
	for _, e := range entries {
		e.Volume = v.rec.Name
		tx.Journal(l.about(e))
	}
	if err := tx.Commit(ctx); err != nil || len(after.Deleting) == 0 {
		return err
	}
	// Snapshots are about to be deleted. The view, from which the gateway gets its tasks, must have all their clones.
	return s.view.WaitRevision(ctx, cmp.Or(tx.Revision(), l.asOf.Revision))
}

// apply returns the record of the reported list, or before if the report changes nothing, and the
// size of the disk. size is the registered size. A change of the size also stores the report's
// number, so that a delayed report can't restore an older size.
func (r *SnapshotReport) apply(before *schema.SnapshotsRecord, epoch uint64, size int64) (*schema.SnapshotsRecord, int64) {
	now := cmp.Or(r.SizeBytes, size)
	switch {
	case r.Snapshots == nil, before.Epoch == epoch && before.Number >= r.Number:
		return before, size
	case len(r.Snapshots)+len(before.Snapshots) == 0 && now == size:
		return before, size
	}
	return &schema.SnapshotsRecord{
		Header: schema.NewHeader(), Epoch: epoch, Number: r.Number, Snapshots: keepCreationTimes(r.Snapshots, before.Snapshots), Deleting: r.Deleting, Waits: r.Waits,
	}, now
}

// keepCreationTimes returns the reported snapshots. Registered snapshots keep their creation time:
// a gateway reports only ages, which don't depend on its clock's offset.
func keepCreationTimes(reported, before []Snapshot) []Snapshot {
	known := make(map[string]time.Time, len(before))
	for i := range before {
		known[before[i].SnapshotID] = before[i].CreatedAt
	}
	out := slices.Clone(reported)
	for i := range out {
		if at, ok := known[out[i].SnapshotID]; ok {
			out[i].CreatedAt = at
		}
	}
	return out
}

// snapshotTaskEntry returns the journal entry for a change. A requested change is attributed to the
// client, and any other change to the gateway.
func snapshotTaskEntry(ctx context.Context, t *schema.SnapshotTaskRecord, kind JournalKind, detail string) JournalEntry {
	if t.Entry.Kind == kind && t.Entry.Detail == detail {
		e := t.Entry
		e.At = time.Now().UTC()
		return e
	}
	return txn.Signed(ctx, JournalEntry{Kind: kind, Detail: detail})
}

// entries returns the journal entries for created and deleted snapshots, and for a rollback.
func (r *SnapshotReport) entries(ctx context.Context, before, after []Snapshot, task *schema.SnapshotTaskRecord) (all []JournalEntry) {
	for _, c := range []struct {
		kind  JournalKind
		names []string
	}{
		{JournalVolumeSnapshotCreated, newIn(after, before)},
		{JournalVolumeSnapshotDeleted, newIn(before, after)},
	} {
		if len(c.names) > 0 {
			all = append(all, snapshotTaskEntry(ctx, task, c.kind, txn.ClipDetail(strings.Join(c.names, ", "))))
		}
	}
	if r.RolledBackTo != "" {
		all = append(all, txn.Signed(ctx, JournalEntry{Kind: JournalVolumeRolledBack, Detail: "to snapshot " + r.RolledBackTo}))
	}
	return all
}

// newIn returns the names of the snapshots that are in one list, and not in the other.
func newIn(list, other []Snapshot) (names []string) {
	ids := make(map[string]bool, len(other))
	for i := range other {
		ids[other[i].SnapshotID] = true
	}
	for i := range list {
		if !ids[list[i].SnapshotID] {
			names = append(names, list[i].Name)
		}
	}
	return names
}
