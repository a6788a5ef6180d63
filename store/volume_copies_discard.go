package store

import (
	"context"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

// discard returns the change that marks copies for removal by their daemons.
func (s *Store) discard(ctx context.Context, volumeID string, copies []schema.CopyRecord) ([]clientv3.Cmp, []clientv3.Op, error) {
	cmps, exist, err := s.remaining(ctx, s.view.located(copies))
	if err != nil {
		return nil, nil, err
	}
	var ops []clientv3.Op
	for _, c := range exist {
		ops = append(ops, putUnneeded(volumeID, c))
	}
	return cmps, ops, nil
}

// discardAll returns the change that deletes a volume's copy set and marks all its copies for
// removal.
func (s *Store) discardAll(ctx context.Context, volumeID string) ([]clientv3.Cmp, []clientv3.Op, error) {
	es, _, err := s.read(ctx, schema.PrefixCopies+volumeID)
	if err != nil || !es[0].Exists() {
		return nil, nil, err
	}
	set, err := decodeEntry[schema.CopySetRecord](es[0])
	if err != nil {
		return nil, nil, err
	}
	cmps, ops, err := s.discard(ctx, volumeID, set.Copies)
	ops = append(ops, discardMany(volumeID, s.view.located(set.AllCopies()[len(set.Copies):]))...)
	return append(cmps, es[0].Unchanged()), append(ops, clientv3.OpDelete(es[0].Key)), err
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
	return put(schema.UnneededKey(c.DaemonID, c.CopyID), schema.UnneededRecord{Header: schema.NewHeader(), VolumeID: volumeID, DiskID: c.DiskID, Since: time.Now().UTC()})
}

// located returns the copies with the daemons that offer their disks now.
func (v *View) located(copies []schema.CopyRecord) []schema.CopyRecord {
	v.mu.RLock()
	defer v.mu.RUnlock()
	copies = slices.Clone(copies)
	for i := range copies {
		_, on := v.t.copyState(&copies[i])
		copies[i].DaemonID = daemonOfDisk(on)
	}
	return copies
}
