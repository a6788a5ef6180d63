package store

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A new clone waits until the writer of its origin's log holds the snapshot for it. This file keeps
// the snapshot from being deleted meanwhile.

// mayClone returns an error if the snapshot could be deleted before it is held for a new clone, and
// otherwise adds the comparisons that guard this decision.
func (s *Store) mayClone(ctx context.Context, tx *txn.Txn, v *records.OwnVolume, from *Snapshot) error {
	if err := s.view.WaitRevision(ctx, v.Log.AsOf.Revision); err != nil {
		return err
	}
	s.view.core.RLock()
	row, seen := s.view.t.Volumes[v.ID], s.view.core.At
	deleting := row != nil && row.IsDeleting(from.SnapshotID)
	s.view.core.RUnlock()
	if deleting {
		return refuse.As(ErrConflict, "snapshot %s of volume %s is being deleted; if its deletion was interrupted, "+
			"repeat it", from.Name, v.Rec.Name)
	}
	noNewerTask := clientv3.Compare(clientv3.CreateRevision(schema.SnapshotTaskKey(v.ID, "")), "<", seen+1).WithPrefix()
	tx.If(v.List.Unchanged()...)
	tx.If(v.Log.Writer.Unchanged(), noNewerTask)
	return nil
}
