package store

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// etcd keeps each value of a key until it compacts its history. So a long list of snapshots is seldom written whole: a second record has what
// has changed since.
//
// Servers of clonesLevel know only the whole list. While they are admitted, the changes are limited to what they can do without: see
// [schema.SnapshotChangesRecord.essential].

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
	if l.base, err = decodeIf[schema.SnapshotsRecord](whole); err != nil {
		return nil, err
	}
	if l.changes, err = decodeIf[schema.SnapshotChangesRecord](changed); err != nil {
		return nil, err
	}
	l.SnapshotsRecord = l.changes.Apply(&l.base)
	return l, nil
}

func (l *snapshotList) unchanged() []clientv3.Cmp {
	return []clientv3.Cmp{l.whole.Unchanged(), l.changed.Unchanged()}
}

func (l *snapshotList) putWhole(next *schema.SnapshotsRecord) []clientv3.Op {
	return []clientv3.Op{put(l.whole.Key, next), clientv3.OpDelete(l.changed.Key)}
}

// putSnapshots returns what records the next list. It is written whole when its changes have together taken as many bytes as it has. cluster is
// the cluster's record as it was read with l.
func (s *Store) putSnapshots(l *snapshotList, next *schema.SnapshotsRecord, cluster etcd.Entry) ([]clientv3.Cmp, []clientv3.Op) {
	c := schema.DiffSnapshots(&l.base, next)
	if l.changes.AppliesTo(&l.base) {
		c.Written = l.changes.Written + len(l.changed.Value)
	}
	ops := []clientv3.Op{put(l.changed.Key, c)}
	switch size := len(l.whole.Value); {
	case size <= shortList || c.Written+len(ops[0].ValueBytes()) >= size:
	case !c.IsEssential(&l.base):
		return nil, ops
	case s.view.staysGuarded(cluster) && l.whole.ModRevision > cluster.ModRevision: // else a write of an older server may still be on its way
		return []clientv3.Cmp{cluster.Unchanged()}, ops
	}
	return nil, l.putWhole(next)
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

// unsettledSnapshots returns the volumes with changes that servers of clonesLevel need in the whole list, or that these have left behind.
func (t *tables) unsettledSnapshots() (volumeIDs []string) {
	for id, row := range t.snapshotRecords {
		if c := row.changes; c != nil && (!c.AppliesTo(row.base) || c.IsEssential(row.base)) {
			volumeIDs = append(volumeIDs, id)
		}
	}
	return volumeIDs
}

// settleSnapshots moves the changes of a volume's list into the whole list, unless others have followed meanwhile.
func (s *Store) settleSnapshots(ctx context.Context, volumeID string) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	es, _, err := s.read(ctx, schema.PrefixSnapshots+volumeID, schema.PrefixSnapshotChanges+volumeID)
	if err != nil {
		return err
	}
	l, err := decodeSnapshotList(es[0], es[1])
	if err != nil {
		return err
	}
	ops := []clientv3.Op{clientv3.OpDelete(l.changed.Key)}
	if l.changes.AppliesTo(&l.base) {
		ops = l.putWhole(&l.SnapshotsRecord)
	}
	_, _, err = s.commit(ctx, l.unchanged(), ops)
	return err
}
