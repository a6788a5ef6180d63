package store

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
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
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		taskID := ""
		if r.Result != nil {
			taskID = r.Result.TaskID
		}
		whole, changed := txn.Raw(schema.PrefixSnapshots+v.ID), txn.Raw(schema.PrefixSnapshotChanges+v.ID)
		task := txn.At[schema.SnapshotTaskRecord](schema.SnapshotTaskKey(v.ID, taskID))
		clone := txn.At[schema.CloneRecord](schema.CloneKey(v.ID, taskID))
		l, err := s.records.ReadLog(ctx, v.Rec.LogID, whole, changed, task, clone)
		if err != nil {
			return err
		}
		if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
			return err
		}
		if err := l.CheckWriter(w); err != nil {
			return err
		}
		list, err := records.DecodeSnapshotList(whole.Entry, changed.Entry)
		if err != nil {
			return err
		}
		return s.trySnapshots(ctx, tx, v, l, reportedOn{list, task, clone}, &r)
	})
}

func (r *SnapshotReport) check() error {
	if n := max(len(r.Snapshots), len(r.Deleting)); n > MaxSnapshots {
		return refuse.Invalid("snapshots", "must be at most %d, not %d", MaxSnapshots, n)
	}
	if r.SizeBytes != 0 {
		if err := refuse.CheckVolumeSize(r.SizeBytes); err != nil {
			return err
		}
	}
	for i := range r.Snapshots {
		one := &r.Snapshots[i]
		if err := refuse.CheckUUID("snapshots.snapshot_id", one.SnapshotID); err != nil {
			return err
		}
		if err := refuse.CheckSnapshotName("snapshots.name", one.Name); err != nil {
			return err
		}
	}
	for _, id := range r.Deleting {
		if err := refuse.CheckUUID("deleting", id); err != nil {
			return err
		}
	}
	if r.RolledBackTo != "" {
		if err := refuse.CheckSnapshotName("rolled_back_to", r.RolledBackTo); err != nil {
			return err
		}
	}
	if r.Result == nil {
		return nil
	}
	if len(r.Result.Error) > maxVolumeDetail {
		return refuse.Invalid("result.error", "must have at most %d bytes, not %d", maxVolumeDetail,
			len(r.Result.Error))
	}
	return refuse.CheckUUID("result.task_id", r.Result.TaskID)
}

// reportedOn has the records that a report on snapshots can change.
type reportedOn struct {
	list  *records.SnapshotList
	task  *txn.Row[schema.SnapshotTaskRecord]
	clone *txn.Row[schema.CloneRecord]
}

// trySnapshots writes what a report changes.
func (s *Store) trySnapshots(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, on reportedOn, r *SnapshotReport,
) error {
	before, task, clone, done := on.list, on.task, on.clone, on.task.Rec
	after, size := r.apply(&before.SnapshotsRecord, l.Rec.Epoch, v.Rec.SizeBytes)
	if after != &before.SnapshotsRecord {
		putSnapshots(tx, before, after)
	}
	tx.If(before.Unchanged()...)
	tx.If(l.Entry.Unchanged())
	entries := r.entries(ctx, before.Snapshots, after.Snapshots, &done)
	if size != v.Rec.SizeBytes {
		next := v.Rec
		next.SizeBytes = size
		tx.If(v.Entry.Unchanged())
		tx.Put(v.Entry.Key, next)
		entries = append(entries,
			snapshotTaskEntry(ctx, &done, JournalVolumeResized, resizeDetail(v.Rec.SizeBytes, size)))
	}
	if task.Exists() && done.Result == nil {
		done.Result, done.Taken = r.Result, records.FindSnapshot(after.Snapshots, done.SnapshotID)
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
		e.Volume = v.Rec.Name
		tx.Journal(l.About(e))
	}
	if err := tx.Commit(ctx); err != nil || len(after.Deleting) == 0 {
		return err
	}
	// Snapshots are about to be deleted. The view, from which the gateway gets its tasks, must have all their clones.
	return s.view.WaitRevision(ctx, cmp.Or(tx.Revision(), l.AsOf.Revision))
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
		// The snapshots of policies would displace the users' entries.
		if c.names = slices.DeleteFunc(c.names, schedule.IsAutomatic); len(c.names) > 0 {
			all = append(all, snapshotTaskEntry(ctx, task, c.kind, txn.ClipDetail(strings.Join(c.names, ", "))))
		}
	}
	if r.RolledBackTo != "" {
		all = append(all, txn.Signed(ctx, JournalEntry{
			Kind: JournalVolumeRolledBack, Detail: "to snapshot " + r.RolledBackTo,
		}))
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
