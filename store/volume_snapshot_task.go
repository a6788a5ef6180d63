package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// CreateSnapshot asks a volume's gateway to take a snapshot, and waits for the result until ctx
// ends. With an idempotency key, a repeated call takes no second snapshot, because the snapshot's
// ID is derived from the key.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrNameTaken; ErrNotServed; ErrGatewaySilent, if
// the snapshot may still be taken; ErrConflict, with the gateway's reason; ErrIdempotencyMismatch;
// ErrUnavailable.
func (s *Store) CreateSnapshot(ctx context.Context, idOrName, name, key string) (*Snapshot, error) {
	if err := refuse.CheckSnapshotName("name", name); err != nil {
		return nil, err
	}
	if refuse.IsUUID(name) {
		return nil, refuse.Invalid("name", "must not be a UUID, because snapshot IDs are UUIDs; choose another name")
	}
	if err := refuse.CheckIdempotencyKey(key); err != nil {
		return nil, err
	}
	v, err := s.records.ReadForSnapshot(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	task := SnapshotTask{Kind: SnapshotCreate, SnapshotID: uuid.NewString(), Name: name}
	if key != "" {
		task.SnapshotID = uuid.NewSHA1(uuid.MustParse(v.ID), []byte(records.CallerName(ctx)+"\n"+key)).String()
	}
	task.SnapshotID = cmp.Or(jobs.NewSnapshotID(ctx, v.ID, name), task.SnapshotID)
	task.TaskID = task.SnapshotID
	taken := records.FindSnapshot(v.Snapshots, task.SnapshotID)
	if taken == nil {
		if taken, err = s.runGatewayTask(ctx, v, task, JournalEntry{Kind: JournalVolumeSnapshotCreated, Detail: name}); err != nil {
			return nil, err
		}
	}
	switch {
	case taken == nil:
		return nil, fmt.Errorf("snapshot %s of volume %s: its gateway has taken it, and does not list it: %w", name,
			v.Rec.Name, ErrConflict)
	case taken.Name != name:
		return nil, fmt.Errorf("%w: use a new key for a new snapshot", ErrIdempotencyMismatch)
	}
	return taken, nil
}

// DeleteSnapshot asks a volume's gateway to delete a snapshot, by ID or name, and waits for the
// result until ctx ends.
//
// Errors: those of CreateSnapshot.
func (s *Store) DeleteSnapshot(ctx context.Context, idOrName, snapshot string) error {
	if err := refuse.CheckSnapshotName("snapshot", snapshot); err != nil {
		return err
	}
	v, err := s.records.ReadForSnapshot(ctx, idOrName)
	if err != nil {
		return err
	}
	old, err := v.SnapshotToDelete(snapshot)
	if err != nil {
		return err
	}
	task := SnapshotTask{TaskID: uuid.NewString(), Kind: SnapshotDelete, SnapshotID: old.SnapshotID, Name: old.Name}
	_, err = s.runGatewayTask(ctx, v, task, JournalEntry{Kind: JournalVolumeSnapshotDeleted, Detail: old.Name})
	return err
}

// OwnVolume returns a volume that the caller owns, with all changes that etcd has now.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrUnavailable.
func (s *Store) OwnVolume(ctx context.Context, idOrName string) (*Volume, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	read, err := s.records.ReadOwnVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	if err := s.view.WaitRevision(ctx, read.Log.AsOf.Revision); err != nil {
		return nil, err
	}
	if v, ok := s.view.Volume(read.ID); ok {
		return &v, nil
	}
	return nil, fmt.Errorf("volume %s: %w", read.Rec.Name, ErrNotFound)
}

// runGatewayTask submits a task to the volume's gateway and waits for its result. It returns the
// snapshot that the gateway has taken, if any. e is the journal entry for the completed task.
func (s *Store) runGatewayTask(
	ctx context.Context, v *records.OwnVolume, task SnapshotTask, e JournalEntry,
) (*Snapshot, error) {
	if !v.Served {
		return nil, fmt.Errorf("volume %s: %w", v.Rec.Name, ErrNotServed)
	}
	rec := schema.SnapshotTaskRecord{Header: schema.NewHeader(), SnapshotTask: task, Entry: txn.Signed(ctx, e)}
	if err := s.addSnapshotTask(ctx, v, &rec); err != nil {
		return nil, err
	}
	done, err := s.view.snapshotResult(ctx, v, task.TaskID)
	if err != nil {
		s.dropSnapshotTask(ctx, v, task.TaskID)
		return nil, err
	}
	switch {
	case done.Result.NameTaken:
		return nil, fmt.Errorf("snapshot %s of volume %s: %w", task.Name, v.Rec.Name, ErrNameTaken)
	case done.Result.Error != "":
		return nil, fmt.Errorf("volume %s: its gateway could not %s: %s: %w", v.Rec.Name, &task, done.Result.Error,
			ErrConflict)
	}
	return done.Taken, nil
}

// addSnapshotTask writes a task, unless a repeated request has already written it. It waits for
// etcd's response even if the client gives up, because only then can the caller remove the task
// again.
func (s *Store) addSnapshotTask(ctx context.Context, v *records.OwnVolume, rec *schema.SnapshotTaskRecord) error {
	ctx, cancel := s.db.Deadline(context.WithoutCancel(ctx))
	defer cancel()
	key := schema.SnapshotTaskKey(v.ID, rec.TaskID)
	return s.db.Run(ctx, "volume "+v.Rec.Name, func(ctx context.Context, tx *txn.Txn) error {
		tx.If(txn.Absent(key))
		tx.PutShared(key, rec, s.snapshotLease)
		return tx.Try(ctx)
	})
}

// dropSnapshotTask removes a task whose client has stopped waiting. If that fails, the task expires
// with its lease.
func (s *Store) dropSnapshotTask(ctx context.Context, v *records.OwnVolume, taskID string) {
	ctx, cancel := s.db.Deadline(context.WithoutCancel(ctx))
	defer cancel()
	if _, err := s.client.Delete(ctx, schema.SnapshotTaskKey(v.ID, taskID)); err != nil {
		s.log.Debug("could not remove a snapshot task; it will expire", "volume", v.Rec.Name, "error", err)
	}
}

// snapshotResult waits until a task has its result.
func (v *View) snapshotResult(
	ctx context.Context, of *records.OwnVolume, taskID string,
) (done *schema.SnapshotTaskRecord, err error) {
	ended := v.core.AwaitChange(ctx, of.ID, func(row *view.VolumeRow) bool {
		if row == nil {
			err = fmt.Errorf("volume %s: %w", of.Rec.Name, ErrNotFound)
			return true
		}
		if task := row.Tasks[taskID]; task != nil && task.Rec.Result != nil {
			done = task.Rec
			return true
		}
		if l := v.t.Logs[of.Rec.LogID]; l == nil || l.Writer == nil {
			err = fmt.Errorf("volume %s: %w", of.Rec.Name, ErrNotServed)
		}
		return err != nil
	})
	if !ended {
		err = fmt.Errorf("volume %s: %w", of.Rec.Name, ErrGatewaySilent)
	}
	return done, err
}
