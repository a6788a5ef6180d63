package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// SnapshotGroupStep asks a volume's gateway for one step of a group of snapshots, and waits for the
// result until ctx ends. The task's kind is "freeze", "pause", "take", "abort" or "thaw". It returns the snapshot
// after "take".
//
// Errors: those of CreateSnapshot.
func (s *Store) SnapshotGroupStep(ctx context.Context, idOrName string, task SnapshotTask) (*Snapshot, error) {
	if err := refuse.CheckSnapshotName("name", task.Name); err != nil {
		return nil, err
	}
	if err := refuse.CheckUUID("group.snapshot_id", task.SnapshotID); err != nil {
		return nil, err
	}
	steps := []SnapshotTaskKind{
		schema.SnapshotFreeze, schema.SnapshotPause, schema.SnapshotTake, schema.SnapshotAbort, schema.SnapshotThaw,
	}
	switch {
	case refuse.IsUUID(task.Name):
		return nil, refuse.Invalid("name", "must not be a UUID, because snapshot IDs are UUIDs; choose another name")
	case !slices.Contains(steps, task.Kind):
		return nil, refuse.Invalid("group.step", "must be pause, take, abort, freeze or thaw, not %.40q", task.Kind)
	case task.Kind == schema.SnapshotPause && task.Epoch <= 0:
		return nil, refuse.Invalid("group.epoch", "is required for the step pause")
	}
	v, err := s.records.ReadForSnapshot(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	task.TaskID = uuid.NewString()
	e := JournalEntry{Kind: JournalVolumeSnapshotCreated, Detail: task.Name}
	if task.Kind == schema.SnapshotAbort {
		e.Kind = JournalVolumeSnapshotDeleted
	}
	taken, err := s.runGatewayTask(ctx, v, task, e)
	switch {
	case err != nil || task.Kind != schema.SnapshotTake:
		return nil, err
	case taken == nil:
		return nil, fmt.Errorf("snapshot %s of volume %s: its gateway has taken it, and does not list it: %w",
			task.Name, v.Rec.Name, ErrConflict)
	}
	return taken, nil
}
