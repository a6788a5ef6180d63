package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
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
	ctx, cancel := s.call(ctx)
	defer cancel()
	return etcd.Retry(ctx, fmt.Errorf("report on the snapshots of volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return false, err
		}
		taskID := ""
		if r.Result != nil {
			taskID = r.Result.TaskID
		}
		l, err := s.readLog(ctx, v.rec.LogID, schema.PrefixSnapshots+v.id, schema.SnapshotTaskKey(v.id, taskID), schema.CloneKey(v.id, taskID), schema.PrefixSnapshotChanges+v.id)
		if err != nil {
			return false, err
		}
		if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
			return false, err
		}
		if err := l.checkWriter(w); err != nil {
			return false, err
		}
		return s.trySnapshots(ctx, v, l, &r)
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

// trySnapshots writes what a report changes. l has the list, the task, the clone and the list's
// changes as its extra entries.
func (s *Store) trySnapshots(ctx context.Context, v *volumeEntries, l *logEntries, r *SnapshotReport) (bool, error) {
	task, clone := l.extra[1], l.extra[2]
	before, err := decodeSnapshotList(l.extra[0], l.extra[3])
	if err != nil {
		return false, err
	}
	done, err := decodeIf[schema.SnapshotTaskRecord](task)
	if err != nil {
		return false, err
	}
	held, err := decodeIf[schema.CloneRecord](clone)
	if err != nil {
		return false, err
	}
	var cmps []clientv3.Cmp
	var ops []clientv3.Op
	after, size := r.apply(&before.SnapshotsRecord, l.rec.Epoch, v.rec.SizeBytes)
	switch {
	case size != v.rec.SizeBytes: // older servers must see the new number
		ops = before.putWhole(after)
	case after != &before.SnapshotsRecord:
		cmps, ops = s.putSnapshots(before, after, l.asOf.cluster)
	}
	cmps = append(append(cmps, l.log.Unchanged()), before.unchanged()...)
	entries := r.entries(ctx, before.Snapshots, after.Snapshots, &done)
	if size != v.rec.SizeBytes {
		next := v.rec
		next.SizeBytes = size
		cmps, ops = append(cmps, v.volume.Unchanged()), append(ops, put(v.volume.Key, next))
		entries = append(entries, snapshotTaskEntry(ctx, &done, JournalVolumeResized, resizeDetail(v.rec.SizeBytes, size)))
	}
	if r.RolledBackTo != "" && !l.rec.Rewritten && l.rec.Writer.Name == commandName { // an older command did not announce the rollback
		next := l.rec
		next.Rewritten = true
		ops = append(ops, put(l.log.Key, next))
	}
	if task.Exists() && done.Result == nil {
		done.Result, done.Taken = r.Result, findSnapshot(after.Snapshots, done.SnapshotID)
		cmps, ops = append(cmps, task.Unchanged()), append(ops, put(task.Key, done, clientv3.WithLease(task.Lease)))
	}
	if clone.Exists() {
		if op, ok := applyCloneResult(held, clone.Key, r.Result); ok {
			cmps, ops = append(cmps, clone.Unchanged()), append(ops, op)
		}
	}
	for _, e := range entries {
		e.Volume = v.rec.Name
		journalOp, err := s.journalOp(ctx, l.about(e))
		if err != nil {
			return false, err
		}
		ops = append(ops, journalOp)
	}
	return s.commitSnapshots(ctx, l, len(after.Deleting) > 0, cmps, ops)
}

// commitSnapshots makes the writes, if there are any. While snapshots are about to be deleted, it
// returns only when the view, from which the gateway gets its tasks, has all their clones.
func (s *Store) commitSnapshots(ctx context.Context, l *logEntries, deleting bool, cmps []clientv3.Cmp, ops []clientv3.Op) (ok bool, err error) {
	rev := l.asOf.revision
	if len(ops) > 0 {
		if rev, ok, err = s.commit(ctx, cmps, ops); !ok {
			return false, err
		}
	}
	if deleting {
		return true, s.view.WaitRevision(ctx, rev)
	}
	return true, nil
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
	return signed(ctx, JournalEntry{Kind: kind, Detail: detail})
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
			all = append(all, snapshotTaskEntry(ctx, task, c.kind, clipDetail(strings.Join(c.names, ", "))))
		}
	}
	if r.RolledBackTo != "" {
		all = append(all, signed(ctx, JournalEntry{Kind: JournalVolumeRolledBack, Detail: "to snapshot " + r.RolledBackTo}))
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
