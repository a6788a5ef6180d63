package store

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// etcd keeps every value of a key until it compacts its history. So a long list of snapshots is
// rarely rewritten in full: a second record holds the delta.
//
// Servers of clonesLevel read only the full list. While they are admitted, the delta holds only
// changes that they can safely miss; see [schema.SnapshotChangesRecord.IsEssential].

// shortList is the size up to which a list is always written whole.
const shortList = 1 << 10

// snapshotList is a volume's list of snapshots as read from etcd.
type snapshotList struct {
	schema.SnapshotsRecord // with its changes

	whole, changed etcd.Entry
	base           schema.SnapshotsRecord
	changes        schema.SnapshotChangesRecord
}

func decodeSnapshotList(whole, changed etcd.Entry) (l *snapshotList, err error) {
	l = &snapshotList{whole: whole, changed: changed}
	if l.base, err = txn.DecodeIf[schema.SnapshotsRecord](whole); err != nil {
		return nil, err
	}
	if l.changes, err = txn.DecodeIf[schema.SnapshotChangesRecord](changed); err != nil {
		return nil, err
	}
	l.SnapshotsRecord = l.changes.Apply(&l.base)
	return l, nil
}

func (l *snapshotList) unchanged() []clientv3.Cmp {
	return []clientv3.Cmp{l.whole.Unchanged(), l.changed.Unchanged()}
}

func (l *snapshotList) putWhole(next *schema.SnapshotsRecord) []clientv3.Op {
	return []clientv3.Op{txn.Put(l.whole.Key, next), clientv3.OpDelete(l.changed.Key)}
}

// putSnapshots records the next list. The full list is rewritten once its deltas together have
// reached its size. cluster is the cluster record, read together with l.
func (s *Store) putSnapshots(tx *txn.Txn, l *snapshotList, next *schema.SnapshotsRecord, cluster etcd.Entry) {
	c := schema.DiffSnapshots(&l.base, next)
	if l.changes.AppliesTo(&l.base) {
		c.Written = l.changes.Written + len(l.changed.Value)
	}
	delta := txn.Put(l.changed.Key, c)
	switch size := len(l.whole.Value); {
	case size <= shortList || c.Written+len(delta.ValueBytes()) >= size:
		tx.Do(l.putWhole(next)...)
	case !c.IsEssential(&l.base):
		tx.Do(delta)
	case s.view.staysGuarded(cluster) && l.whole.ModRevision > cluster.ModRevision:
		tx.If(cluster.Unchanged())
		tx.Do(delta)
	default: // an older server's write may still be in flight
		tx.Do(l.putWhole(next)...)
	}
}

// snapshotRow has both records of a volume's list in the view. Either may be nil.
type snapshotRow struct {
	base    *schema.SnapshotsRecord
	changes *schema.SnapshotChangesRecord
}

// changeSnapshots changes one of the records.
func (t *tables) changeSnapshots(volumeID string, change func(*snapshotRow)) {
	row := t.snapshotRecords[volumeID]
	change(&row)
	t.snapshotRecords[volumeID] = row
	if row == (snapshotRow{}) {
		delete(t.snapshotRecords, volumeID)
	}
	if row.base != nil {
		v, now := t.volumeRow(volumeID), row.changes.Apply(row.base)
		v.snapshots, v.deleting = now.Snapshots, now.Deleting
	}
}

// unmergedSnapshots returns the volumes whose delta servers of clonesLevel need in the full list,
// or whose delta such a server has made obsolete.
func (t *tables) unmergedSnapshots() (volumeIDs []string) {
	for id, row := range t.snapshotRecords {
		if c := row.changes; c != nil && (!c.AppliesTo(row.base) || c.IsEssential(row.base)) {
			volumeIDs = append(volumeIDs, id)
		}
	}
	return volumeIDs
}

// mergeSnapshotChanges merges the delta into a volume's full list, unless either has changed
// concurrently.
func (s *Store) mergeSnapshotChanges(ctx context.Context, volumeID string) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	whole := txn.Raw(schema.PrefixSnapshots + volumeID)
	changed := txn.Raw(schema.PrefixSnapshotChanges + volumeID)
	if _, err := s.db.Load(ctx, whole, changed); err != nil {
		return err
	}
	l, err := decodeSnapshotList(whole.Entry, changed.Entry)
	if err != nil {
		return err
	}
	tx := s.db.Begin()
	if l.changes.AppliesTo(&l.base) {
		tx.Do(l.putWhole(&l.SnapshotsRecord)...)
	} else {
		tx.Delete(l.changed.Key)
	}
	tx.If(l.unchanged()...)
	return tx.Try(ctx)
}
