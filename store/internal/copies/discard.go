package copies

import (
	"context"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// discard marks copies for removal by their daemons.
func (s *Service) discard(ctx context.Context, tx *txn.Txn, volumeID string, copies []schema.CopyRecord) error {
	exist, err := s.Remaining(ctx, tx, s.view.located(copies))
	if err != nil {
		return err
	}
	for _, c := range exist {
		tx.Do(putUnneeded(volumeID, c))
	}
	return nil
}

// DiscardAll deletes a volume's copy set and marks all its copies for removal.
func (s *Service) DiscardAll(ctx context.Context, tx *txn.Txn, volumeID string) error {
	stored, err := txn.Get[schema.CopySetRecord](ctx, s.DB, schema.PrefixCopies+volumeID)
	if err != nil || !stored.Exists() {
		return err
	}
	err = s.discard(ctx, tx, volumeID, stored.Rec.Copies)
	tx.Do(discardMany(volumeID, s.view.located(stored.Rec.AllCopies()[len(stored.Rec.Copies):]))...)
	tx.If(stored.Unchanged())
	tx.Delete(stored.Key)
	return err
}

// discardMany is discard for the copies of all further parts. etcd allows 128 operations along each path of nested transactions.
func discardMany(volumeID string, copies []schema.CopyRecord) (ops []clientv3.Op) {
	const perGroup = 36
	for some := range slices.Chunk(copies, perGroup) {
		var group []clientv3.Op
		for _, c := range some {
			exists := clientv3.Compare(clientv3.CreateRevision(schema.PrefixDaemons+c.DaemonID), ">", 0)
			group = append(group, clientv3.OpTxn([]clientv3.Cmp{exists}, []clientv3.Op{putUnneeded(volumeID, c)}, nil))
		}
		ops = append(ops, clientv3.OpTxn(nil, group, nil))
	}
	return ops
}

func putUnneeded(volumeID string, c schema.CopyRecord) clientv3.Op {
	return txn.Put(schema.UnneededKey(c.DaemonID, c.CopyID), schema.UnneededRecord{
		Header: schema.NewHeader(), VolumeID: volumeID, DiskID: c.DiskID, Since: time.Now().UTC(),
	})
}

// located returns the copies with the daemons that offer their disks now.
func (v *View) located(copies []schema.CopyRecord) []schema.CopyRecord {
	v.RLock()
	defer v.RUnlock()
	copies = slices.Clone(copies)
	for i := range copies {
		_, on := v.t.copyState(&copies[i])
		copies[i].DaemonID = DaemonOfDisk(on)
	}
	return copies
}
