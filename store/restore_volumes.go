package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// StoredVolume is what a client has found about a volume in the volume's object store.
type StoredVolume struct {
	// Moved says that the volume's log names another store than its record. The other fields are ignored then.
	Moved bool
	// Name is "" if the store has no description. Then the next four fields are ignored.
	Name      string
	BlockSize int
	Ownership
	IsClone bool
	// Deleted says that only its clones need the volume's objects.
	Deleted bool
	// Copies is the number of copies in the description; 0 for two.
	Copies int
	// Holds has the clones for which the volume keeps snapshots.
	Holds []Hold
	// Checkpoint names the newest checkpoint of a volume that can't be opened; otherwise it is "".
	Checkpoint string
}

func (f *StoredVolume) check() error {
	errs := []error{checkCopyCount("copies", f.Copies)}
	if f.Name != "" {
		errs = append(errs, checkLogName(f.Name), f.checkIfSet())
	}
	if len(f.Checkpoint) > maxCheckpoint {
		return invalid("checkpoint", "must have at most %d bytes, not %d", maxCheckpoint, len(f.Checkpoint))
	}
	for _, h := range f.Holds {
		errs = append(errs, checkUUID("holds.clone_id", h.CloneID), checkUUID("holds.snapshot_id", h.SnapshotID), checkSnapshotName("holds.snapshot", h.Snapshot))
	}
	return cmp.Or(errs...)
}

// reconciliation says how far a volume's records can be trusted.
type reconciliation struct {
	schema.ReconciledRecord      // zero unless it is of this cluster generation
	due                     bool // the records are from a backup, and have not been compared with the store
	entry                   etcd.Entry
}

// reconciliationOf returns the state of a volume whose record is older than the last restore.
func reconciliationOf(v *schema.VolumeRecord, rec *schema.ReconciledRecord, generation uint64) reconciliation {
	switch {
	case !v.DeletingSince.IsZero():
		return reconciliation{}
	case rec == nil || rec.Generation < generation:
		return reconciliation{due: true}
	}
	return reconciliation{ReconciledRecord: *rec, due: rec.MovedFrom != ""}
}

func (t *tables) reconciliation(v *volumeRow) reconciliation {
	if v.rec == nil || v.created >= t.restoredAt {
		return reconciliation{}
	}
	return reconciliationOf(v.rec, v.reconciled, t.generation)
}

// readReconciliation reads the state of a volume, which may be nil, from etcd.
func (s *Store) readReconciliation(ctx context.Context, v *volumeEntries) (reconciliation, error) {
	id := s.knownIdentity()
	if v == nil || id == nil || id.generation == 0 {
		return reconciliation{}, nil
	}
	lastRestore := txn.Raw(schema.KeyLastRestore)
	reconciled := txn.At[schema.ReconciledRecord](schema.PrefixReconciled + v.id)
	_, err := s.db.Load(ctx, lastRestore, reconciled)
	if err != nil || v.volume.CreateRevision >= lastRestore.ModRevision {
		return reconciliation{}, err
	}
	r := reconciliationOf(&v.rec, &reconciled.Rec, id.generation)
	r.entry = reconciled.Entry
	return r, err
}

// settle ends a difference, because a user has set the value. It writes nothing if forget removes nothing.
func (r *reconciliation) settle(tx *txn.Txn, forget func(*schema.ReconciledRecord)) {
	next := r.ReconciledRecord
	if forget(&next); next == r.ReconciledRecord {
		return
	}
	tx.If(r.entry.Unchanged())
	tx.Put(r.entry.Key, next)
}

// checkName returns ErrConflict if the store has another name for the volume: the client may mean
// another volume.
func (s *Store) checkName(ctx context.Context, v *volumeEntries) (reconciliation, error) {
	r, err := s.readReconciliation(ctx, v)
	if err == nil && r.Name != "" {
		err = &messageError{ErrConflict, renamed(v.rec.Name, r.Name).Detail}
	}
	return r, err
}

// checkReconciled must pass before a volume's objects are removed from their store.
func (s *Store) checkReconciled(ctx context.Context, v *volumeEntries) error {
	r, err := s.checkName(ctx, v)
	if err == nil && r.due {
		return &messageError{ErrConflict, fmt.Sprintf("etcd was restored, so volume %s may have clones, snapshots or a name that the cluster does not know: run `graven volume reconcile %[1]s` first", v.rec.Name)}
	}
	return err
}

// snapshot returns the snapshot of this ID or name. A list from a backup of etcd proves no absence.
func (v *snapshotVolume) snapshot(idOrName string) (*Snapshot, error) {
	switch found := findSnapshot(v.snapshots, idOrName); {
	case found != nil:
		return found, nil
	case v.outdated:
		return nil, v.unknownList()
	}
	return nil, fmt.Errorf("snapshot %s of volume %s: %w", clip(idOrName), v.rec.Name, ErrNotFound)
}

// snapshotToDelete trusts no name in a list from a backup: a newer snapshot may have that name, and would stay.
func (v *snapshotVolume) snapshotToDelete(idOrName string) (*Snapshot, error) {
	if v.outdated && !isUUID(idOrName) {
		return nil, v.unknownList()
	}
	return v.snapshot(idOrName)
}

func (v *snapshotVolume) unknownList() error {
	return &messageError{ErrConflict, fmt.Sprintf("etcd was restored, so the snapshots of volume %s are not known yet: "+
		"run `graven volume reconcile %[1]s`, and repeat the request", v.rec.Name)}
}

// ReconcileVolume compares a volume's records with what a client has found in its object store. It
// registers the clones that etcd does not know. The first successful call after a restore of etcd
// also records the other differences; see [Volume.Differences].
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict (retry); ErrUnavailable.
func (s *Store) ReconcileVolume(ctx context.Context, idOrName string, found StoredVolume) error {
	if err := found.check(); err != nil {
		return err
	}
	return s.db.Run(ctx, "reconcile volume "+clip(idOrName), func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		report := txn.At[schema.VolumeReportRecord](schema.PrefixVolumeReports + v.id)
		l, err := s.readLog(ctx, v.rec.LogID, report)
		if err != nil {
			return err
		}
		if err := s.mayWrite(ctx, l, true); err != nil {
			return err
		}
		if !found.Moved {
			if err := s.registerHolds(ctx, v, l, found.Holds); err != nil {
				return err
			}
		}
		return s.tryReconcile(ctx, tx, v, l, report, &found)
	})
}

// tryReconcile records the differences.
func (s *Store) tryReconcile(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries, report *txn.Row[schema.VolumeReportRecord], found *StoredVolume) error {
	r, err := s.readReconciliation(ctx, v)
	if err != nil || !r.due {
		return err
	}
	id, err := s.identityIn(ctx, l.asOf)
	if err != nil {
		return err
	}
	blockSize, err := s.readBlockSize(ctx, v.id)
	if err != nil {
		return err
	}
	rec := found.compare(&v.rec, &l.rec, blockSize)
	rec.Generation = id.generation
	if err := s.restoreCopyCount(ctx, tx, v, found.Copies); err != nil {
		return err
	}
	tx.If(v.volume.Unchanged(), r.entry.Unchanged())
	tx.Put(r.entry.Key, rec)
	if found.Checkpoint != "" && !found.Moved && l.writerRec == nil {
		report.Rec.Header, report.Rec.Checkpoint, report.Rec.LastSegment = schema.NewHeader(), found.Checkpoint, ""
		tx.If(l.log.Unchanged())
		tx.Put(report.Key, report.Rec)
	}
	return tx.Commit(ctx)
}

func (f *StoredVolume) compare(v *schema.VolumeRecord, l *schema.LogRecord, blockSize int) schema.ReconciledRecord {
	rec := schema.ReconciledRecord{Header: schema.NewHeader()}
	if f.Moved {
		rec.MovedFrom = v.Stores[0].StoreID
	}
	if f.Name == "" || f.Moved {
		return rec
	}
	if f.Name != v.Name {
		rec.Name = f.Name
	}
	if rec.Deleted = f.Deleted; f.Deleted {
		return rec
	}
	if f.BlockSize != blockSize {
		rec.BlockSize = f.BlockSize
	}
	if f.Owner != l.Owner || !slices.Equal(f.Groups, l.Groups) {
		rec.Owners = describeOwnership(&schema.LogRecord{Owner: f.Owner, Groups: f.Groups})
	}
	rec.Flattened = v.Origin != nil && !f.IsClone
	return rec
}
