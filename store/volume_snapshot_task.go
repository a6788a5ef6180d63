package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// CreateSnapshot asks a volume's gateway to take a snapshot, and waits for the result until ctx
// ends. With an idempotency key, a repeated call takes no second snapshot, because the snapshot's
// ID is derived from the key.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrNameTaken; ErrNotServed; ErrGatewaySilent, if
// the snapshot may still be taken; ErrConflict, with the gateway's reason; ErrIdempotencyMismatch;
// ErrUnavailable.
func (s *Store) CreateSnapshot(ctx context.Context, idOrName, name, key string) (*Snapshot, error) {
	if err := checkSnapshotName("name", name); err != nil {
		return nil, err
	}
	if isUUID(name) {
		return nil, invalid("name", "must not be a UUID, because snapshot IDs are UUIDs; choose another name")
	}
	if err := checkIdempotencyKey(key); err != nil {
		return nil, err
	}
	v, err := s.readForSnapshot(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	task := SnapshotTask{Kind: SnapshotCreate, SnapshotID: uuid.NewString(), Name: name}
	if key != "" {
		task.SnapshotID = uuid.NewSHA1(uuid.MustParse(v.id), []byte(callerName(ctx)+"\n"+key)).String()
	}
	task.SnapshotID = cmp.Or(claimIn(ctx).newSnapshotID(v.id, name), task.SnapshotID)
	task.TaskID = task.SnapshotID
	taken := findSnapshot(v.snapshots, task.SnapshotID)
	if taken == nil {
		if taken, err = s.runGatewayTask(ctx, v, task, JournalEntry{Kind: JournalVolumeSnapshotCreated, Detail: name}); err != nil {
			return nil, err
		}
	}
	switch {
	case taken == nil:
		return nil, fmt.Errorf("snapshot %s of volume %s: its gateway has taken it, and does not list it: %w", name, v.rec.Name, ErrConflict)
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
	if err := checkSnapshotName("snapshot", snapshot); err != nil {
		return err
	}
	v, err := s.readForSnapshot(ctx, idOrName)
	if err != nil {
		return err
	}
	old, err := v.snapshotToDelete(snapshot)
	if err != nil {
		return err
	}
	task := SnapshotTask{TaskID: uuid.NewString(), Kind: SnapshotDelete, SnapshotID: old.SnapshotID, Name: old.Name}
	_, err = s.runGatewayTask(ctx, v, task, JournalEntry{Kind: JournalVolumeSnapshotDeleted, Detail: old.Name})
	return err
}

// snapshotVolume is a volume whose snapshots a client may change.
type snapshotVolume struct {
	*volumeEntries
	snapshots []Snapshot
	served    bool
	outdated  bool // the list is from a backup of etcd

	log        *logEntries
	list       *snapshotList
	takesTasks uint64 // the epoch of the writer that has reported the list, if it waits for tasks
}

func (s *Store) readForSnapshot(ctx context.Context, idOrName string) (*snapshotVolume, error) {
	v, err := s.readOwnVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	if !v.rec.DeletingSince.IsZero() {
		return nil, fmt.Errorf("volume %s is being deleted: %w", v.rec.Name, ErrConflict)
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	_, err = s.checkName(ctx, v.volumeEntries)
	return v, err
}

// OwnVolume returns a volume that the caller owns, with all changes that etcd has now.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrUnavailable.
func (s *Store) OwnVolume(ctx context.Context, idOrName string) (*Volume, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	read, err := s.readOwnVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	if err := s.view.WaitRevision(ctx, read.log.asOf.Revision); err != nil {
		return nil, err
	}
	if v, ok := s.view.Volume(read.id); ok {
		return &v, nil
	}
	return nil, fmt.Errorf("volume %s: %w", read.rec.Name, ErrNotFound)
}

// readOwnVolume reads a volume that the caller owns, with its log and its snapshots.
func (s *Store) readOwnVolume(ctx context.Context, idOrName string) (*snapshotVolume, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	v, err := s.readVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	restored, err := s.readReconciliation(ctx, v) // first, because a client reports the list before it reconciles
	if err != nil {
		return nil, err
	}
	whole, changed := txn.Raw(schema.PrefixSnapshots+v.id), txn.Raw(schema.PrefixSnapshotChanges+v.id)
	l, err := s.readLog(ctx, v.rec.LogID, whole, changed)
	if err != nil {
		return nil, err
	}
	if err := l.mayOwn(ctx); err != nil {
		return nil, err
	}
	list, err := decodeSnapshotList(whole.Entry, changed.Entry)
	if err != nil {
		return nil, err
	}
	out := &snapshotVolume{volumeEntries: v, snapshots: list.Snapshots, served: l.writerRec != nil && !l.writerRec.Recovering, log: l, list: list}
	out.outdated = restored.due
	if list.Waits {
		out.takesTasks = list.Epoch
	}
	return out, nil
}

// runGatewayTask submits a task to the volume's gateway and waits for its result. It returns the
// snapshot that the gateway has taken, if any. e is the journal entry for the completed task.
func (s *Store) runGatewayTask(ctx context.Context, v *snapshotVolume, task SnapshotTask, e JournalEntry) (*Snapshot, error) {
	if !v.served {
		return nil, fmt.Errorf("volume %s: %w", v.rec.Name, ErrNotServed)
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
		return nil, fmt.Errorf("snapshot %s of volume %s: %w", task.Name, v.rec.Name, ErrNameTaken)
	case done.Result.Error != "":
		return nil, fmt.Errorf("volume %s: its gateway could not %s: %s: %w", v.rec.Name, &task, done.Result.Error, ErrConflict)
	}
	return done.Taken, nil
}

// addSnapshotTask writes a task, unless a repeated request has already written it. It waits for
// etcd's response even if the client gives up, because only then can the caller remove the task
// again.
func (s *Store) addSnapshotTask(ctx context.Context, v *snapshotVolume, rec *schema.SnapshotTaskRecord) error {
	ctx, cancel := s.db.Deadline(context.WithoutCancel(ctx))
	defer cancel()
	key := schema.SnapshotTaskKey(v.id, rec.TaskID)
	return s.db.Run(ctx, "volume "+v.rec.Name, func(ctx context.Context, tx *txn.Txn) error {
		tx.If(txn.Absent(key))
		tx.PutShared(key, rec, s.snapshotLease)
		return tx.Try(ctx)
	})
}

// dropSnapshotTask removes a task whose client has stopped waiting. If that fails, the task expires
// with its lease.
func (s *Store) dropSnapshotTask(ctx context.Context, v *snapshotVolume, taskID string) {
	ctx, cancel := s.db.Deadline(context.WithoutCancel(ctx))
	defer cancel()
	if _, err := s.client.Delete(ctx, schema.SnapshotTaskKey(v.id, taskID)); err != nil {
		s.log.Debug("could not remove a snapshot task; it will expire", "volume", v.rec.Name, "error", err)
	}
}

// snapshotResult waits until a task has its result.
func (v *View) snapshotResult(ctx context.Context, of *snapshotVolume, taskID string) (done *schema.SnapshotTaskRecord, err error) {
	ended := v.awaitSnapshots(ctx, of.id, func(t *tables, row *volumeRow) bool {
		if row == nil {
			err = fmt.Errorf("volume %s: %w", of.rec.Name, ErrNotFound)
			return true
		}
		if task := row.tasks[taskID]; task != nil && task.rec.Result != nil {
			done = task.rec
			return true
		}
		if l := t.logs[of.rec.LogID]; l == nil || l.writer == nil {
			err = fmt.Errorf("volume %s: %w", of.rec.Name, ErrNotServed)
		}
		return err != nil
	})
	if !ended {
		err = fmt.Errorf("volume %s: %w", of.rec.Name, ErrGatewaySilent)
	}
	return done, err
}
