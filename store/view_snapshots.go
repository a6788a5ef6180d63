package store

import (
	"context"
	"slices"
	"strings"

	"github.com/gravenio/graven/store/internal/schema"
)

// snapshotTaskRow is a snapshot task in the view. made is the etcd revision at which it was
// created.
type snapshotTaskRow struct {
	rec  *schema.SnapshotTaskRecord
	made int64
}

// setSnapshotTask adds a task. key is its key without the table.
func (t *tables) setSnapshotTask(key string, rec *schema.SnapshotTaskRecord, made int64) {
	volumeID, taskID, _ := strings.Cut(key, "/")
	v := t.volumeRow(volumeID)
	if v.tasks == nil {
		v.tasks = make(map[string]*snapshotTaskRow)
	}
	rec.TaskID = taskID
	v.tasks[taskID] = &snapshotTaskRow{rec: rec, made: made}
	t.snapshotsChanged(volumeID)
}

func (t *tables) removeSnapshotTask(key string) {
	volumeID, taskID, _ := strings.Cut(key, "/")
	if v := t.volumes[volumeID]; v != nil {
		delete(v.tasks, taskID)
	}
	t.snapshotsChanged(volumeID)
}

// snapshotsChanged wakes the calls that wait for a change of a volume, its snapshot tasks, its
// gateways, its hosts or its jobs.
func (t *tables) snapshotsChanged(volumeID string) {
	if t.jobs.queues[volumeID] != nil {
		t.snapshotsChanged(allJobs)
	}
	if c := t.snapshotWaits[volumeID]; c != nil {
		close(c)
		delete(t.snapshotWaits, volumeID)
	}
}

// awaitSnapshots calls look with the volume's row, which may be nil, now and after each change of
// the volume's snapshot tasks or gateway, until look returns true. It returns false if ctx ends
// first. Each volume has its own channel, so a change wakes only that volume's waiters.
func (v *View) awaitSnapshots(ctx context.Context, volumeID string, look func(*tables, *volumeRow) bool) bool {
	for {
		changed := v.checkOrSubscribe(volumeID, look)
		if changed == nil {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// checkOrSubscribe returns nil if look is satisfied, and otherwise a channel that is closed at the
// next change.
func (v *View) checkOrSubscribe(volumeID string, look func(*tables, *volumeRow) bool) <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if look(v.t, v.t.volumes[volumeID]) {
		return nil
	}
	if v.t.snapshotWaits[volumeID] == nil {
		v.t.snapshotWaits[volumeID] = make(chan struct{})
	}
	return v.t.snapshotWaits[volumeID]
}

// NextSnapshotTask waits for a snapshot task of a volume and returns the oldest task without a
// result, or nil when ctx ends. If there is no client's task, it returns a hold for a new clone or,
// with releases, the release for a deleted clone. A hold on a snapshot that is about to be deleted
// precedes all other tasks.
func (v *View) NextSnapshotTask(ctx context.Context, volumeID string, releases bool) *SnapshotTask {
	var next *snapshotTaskRow
	var clone *SnapshotTask
	v.awaitSnapshots(ctx, volumeID, func(t *tables, row *volumeRow) bool {
		if row == nil {
			return true
		}
		if clone = row.urgentHold(); clone != nil {
			return true
		}
		for _, task := range row.tasks {
			if task.rec.Result == nil && (next == nil || task.made < next.made) {
				next = task
			}
		}
		clone = row.cloneTask(releases)
		return next != nil || clone != nil || t.reconciliation(row).due // the answer tells the gateway
	})
	if next == nil {
		return clone
	}
	task := next.rec.SnapshotTask
	return &task
}

// Snapshots returns the snapshots of the volume of this ID or name, the oldest first, and false if
// there is no such volume.
func (v *View) Snapshots(idOrName string) ([]Snapshot, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if !isUUID(idOrName) {
		idOrName, _ = v.t.volumeNames.Get(idOrName)
	}
	row := v.t.volumes[idOrName]
	if row == nil || row.rec == nil {
		return nil, false
	}
	return slices.Clone(row.snapshots), true
}
