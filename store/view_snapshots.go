package store

import (
	"context"
	"slices"
	"strings"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// setSnapshotTask adds a task. key is its key without the table.
func (t *tables) setSnapshotTask(key string, rec *schema.SnapshotTaskRecord, made int64) {
	volumeID, taskID, _ := strings.Cut(key, "/")
	v := t.volumeRow(volumeID)
	if v.Tasks == nil {
		v.Tasks = make(map[string]*view.SnapshotTaskRow)
	}
	rec.TaskID = taskID
	v.Tasks[taskID] = &view.SnapshotTaskRow{Rec: rec, Made: made}
	t.Wake(volumeID)
}

func (t *tables) removeSnapshotTask(key string) {
	volumeID, taskID, _ := strings.Cut(key, "/")
	if v := t.Volumes[volumeID]; v != nil {
		delete(v.Tasks, taskID)
	}
	t.Wake(volumeID)
}

// NextSnapshotTask waits for a snapshot task of a volume and returns the oldest task without a
// result, or nil when ctx ends. If there is no client's task, it returns a hold for a new clone or,
// with releases, the release for a deleted clone. A hold on a snapshot that is about to be deleted
// precedes all other tasks.
func (v *View) NextSnapshotTask(ctx context.Context, volumeID string, releases bool) *SnapshotTask {
	var next *view.SnapshotTaskRow
	var clone *SnapshotTask
	v.core.AwaitChange(ctx, volumeID, func(row *view.VolumeRow) bool {
		if row == nil {
			return true
		}
		if clone = row.UrgentHold(); clone != nil {
			return true
		}
		for _, task := range row.Tasks {
			if task.Rec.Result == nil && (next == nil || task.Made < next.Made) {
				next = task
			}
		}
		clone = row.CloneTask(releases)
		return next != nil || clone != nil || v.t.Reconciliation(row).Due // the answer tells the gateway
	})
	if next == nil {
		return clone
	}
	task := next.Rec.SnapshotTask
	return &task
}

// Snapshots returns the snapshots of the volume of this ID or name, the oldest first, and false if
// there is no such volume.
func (v *View) Snapshots(idOrName string) ([]Snapshot, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	if !refuse.IsUUID(idOrName) {
		idOrName, _ = v.t.VolumeNames.Get(idOrName)
	}
	row := v.t.Volumes[idOrName]
	if row == nil || row.Rec == nil {
		return nil, false
	}
	return slices.Clone(row.Snapshots), true
}
