package records

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// FindSnapshot returns the snapshot of this ID or name, or nil.
func FindSnapshot(all []schema.Snapshot, idOrName string) *schema.Snapshot {
	i := slices.IndexFunc(all, func(s schema.Snapshot) bool { return s.SnapshotID == idOrName || s.Name == idOrName })
	if i < 0 {
		return nil
	}
	return &all[i]
}

// SnapshotList is a volume's list of snapshots as read from etcd.
type SnapshotList struct {
	schema.SnapshotsRecord // with its changes

	Whole, Changed etcd.Entry
	Base           schema.SnapshotsRecord
	Changes        schema.SnapshotChangesRecord
}

// DecodeSnapshotList merges a volume's list of snapshots with its changes.
func DecodeSnapshotList(whole, changed etcd.Entry) (l *SnapshotList, err error) {
	l = &SnapshotList{Whole: whole, Changed: changed}
	if l.Base, err = txn.DecodeIf[schema.SnapshotsRecord](whole); err != nil {
		return nil, err
	}
	if l.Changes, err = txn.DecodeIf[schema.SnapshotChangesRecord](changed); err != nil {
		return nil, err
	}
	l.SnapshotsRecord = l.Changes.Apply(&l.Base)
	return l, nil
}

// Unchanged compares the list and its changes.
func (l *SnapshotList) Unchanged() []clientv3.Cmp {
	return []clientv3.Cmp{l.Whole.Unchanged(), l.Changed.Unchanged()}
}

// PutWhole replaces the list and its changes with one record.
func (l *SnapshotList) PutWhole(next *schema.SnapshotsRecord) []clientv3.Op {
	return []clientv3.Op{txn.Put(l.Whole.Key, next), clientv3.OpDelete(l.Changed.Key)}
}

// OwnVolume is a volume whose snapshots a client may change.
type OwnVolume struct {
	*Volume
	Snapshots []schema.Snapshot
	Served    bool
	Outdated  bool // the list is from a backup of etcd

	Log  *Log
	List *SnapshotList
}

// ReadForSnapshot is ReadOwnVolume for a volume that is not being deleted, and whose name is certain.
func (s *Reader) ReadForSnapshot(ctx context.Context, idOrName string) (*OwnVolume, error) {
	v, err := s.ReadOwnVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	if !v.Rec.DeletingSince.IsZero() {
		return nil, fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, refuse.ErrConflict)
	}
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	_, err = s.CheckName(ctx, v.Volume)
	return v, err
}

// ReadOwnVolume reads a volume that the caller owns, with its log and its snapshots.
func (s *Reader) ReadOwnVolume(ctx context.Context, idOrName string) (*OwnVolume, error) {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	v, err := s.ReadVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	restored, err := s.ReadReconciliation(ctx, v) // first, because a client reports the list before it reconciles
	if err != nil {
		return nil, err
	}
	whole, changed := txn.Raw(schema.PrefixSnapshots+v.ID), txn.Raw(schema.PrefixSnapshotChanges+v.ID)
	l, err := s.ReadLog(ctx, v.Rec.LogID, whole, changed)
	if err != nil {
		return nil, err
	}
	if err := l.MayOwn(ctx); err != nil {
		return nil, err
	}
	list, err := DecodeSnapshotList(whole.Entry, changed.Entry)
	if err != nil {
		return nil, err
	}
	out := &OwnVolume{
		Volume: v, Snapshots: list.Snapshots, Served: l.WriterRec != nil && !l.WriterRec.Recovering, Log: l, List: list,
	}
	out.Outdated = restored.Due
	return out, nil
}
