package records

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Difference is a fact in which a volume's object store contradicts the volume's records.
type Difference struct {
	// Kind is name, deleted, store, block-size, owner, flattened or clone.
	Kind string
	// Stored is the store's name, block size or owners, or the clone's ID; otherwise "".
	Stored string
	// Detail states both values, and how to end the difference.
	Detail string
}

// Renamed is the difference of a volume that has another name in its store.
func Renamed(recorded, stored string) Difference {
	return Difference{"name", stored, fmt.Sprintf("volume %s is called %s in its store, so it was probably renamed after etcd's backup: "+
		"`graven volume rename %[1]s %[2]s` repeats that, and `graven volume rename %[1]s %[1]s` keeps the name", recorded, stored)}
}

// ReadReconciliation reads the state of a volume, which may be nil, from etcd.
func (s *Reader) ReadReconciliation(ctx context.Context, v *Volume) (view.Reconciliation, error) {
	id := s.Rollback.Known()
	if v == nil || id == nil || id.Generation == 0 {
		return view.Reconciliation{}, nil
	}
	lastRestore := txn.Raw(schema.KeyLastRestore)
	reconciled := txn.At[schema.ReconciledRecord](schema.PrefixReconciled + v.ID)
	_, err := s.DB.Load(ctx, lastRestore, reconciled)
	if err != nil || v.Entry.CreateRevision >= lastRestore.ModRevision {
		return view.Reconciliation{}, err
	}
	r := view.ReconciliationOf(&v.Rec, &reconciled.Rec, id.Generation)
	r.Entry = reconciled.Entry
	return r, err
}

// CheckName returns ErrConflict if the store has another name for the volume: the client may mean
// another volume.
func (s *Reader) CheckName(ctx context.Context, v *Volume) (view.Reconciliation, error) {
	r, err := s.ReadReconciliation(ctx, v)
	if err == nil && r.Name != "" {
		err = refuse.As(refuse.ErrConflict, "%s", Renamed(v.Rec.Name, r.Name).Detail)
	}
	return r, err
}

// Snapshot returns the snapshot of this ID or name. A list from a backup of etcd proves no absence.
func (v *OwnVolume) Snapshot(idOrName string) (*schema.Snapshot, error) {
	switch found := FindSnapshot(v.Snapshots, idOrName); {
	case found != nil:
		return found, nil
	case v.Outdated:
		return nil, v.unknownList()
	}
	return nil, fmt.Errorf("snapshot %s of volume %s: %w", refuse.Clip(idOrName), v.Rec.Name, refuse.ErrNotFound)
}

// SnapshotToDelete trusts no name in a list from a backup: a newer snapshot may have that name, and would stay.
func (v *OwnVolume) SnapshotToDelete(idOrName string) (*schema.Snapshot, error) {
	if v.Outdated && !refuse.IsUUID(idOrName) {
		return nil, v.unknownList()
	}
	return v.Snapshot(idOrName)
}

func (v *OwnVolume) unknownList() error {
	return refuse.As(refuse.ErrConflict, "etcd was restored, so the snapshots of volume %s are not known yet: "+
		"run `graven volume reconcile %[1]s`, and repeat the request", v.Rec.Name)
}
