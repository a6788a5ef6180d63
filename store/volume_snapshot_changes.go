package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// etcd keeps every value of a key until it compacts its history. So a long list of snapshots is
// rarely rewritten in full: a second record holds the delta.
//
// Servers of ClonesLevel read only the full list. While they are admitted, the delta holds only
// changes that they can safely miss; see [schema.SnapshotChangesRecord.IsEssential].

// shortList is the size up to which a list is always written whole.
const shortList = 1 << 10

// putSnapshots records the next list. The full list is rewritten once its deltas together have
// reached its size. cluster is the cluster record, read together with l.
func (s *Store) putSnapshots(tx *txn.Txn, l *records.SnapshotList, next *schema.SnapshotsRecord, cluster etcd.Entry) {
	c := schema.DiffSnapshots(&l.Base, next)
	if l.Changes.AppliesTo(&l.Base) {
		c.Written = l.Changes.Written + len(l.Changed.Value)
	}
	delta := txn.Put(l.Changed.Key, c)
	switch size := len(l.Whole.Value); {
	case size <= shortList || c.Written+len(delta.ValueBytes()) >= size:
		tx.Do(l.PutWhole(next)...)
	case !c.IsEssential(&l.Base):
		tx.Do(delta)
	case s.view.staysGuarded(cluster) && l.Whole.ModRevision > cluster.ModRevision:
		tx.If(cluster.Unchanged())
		tx.Do(delta)
	default: // an older server's write may still be in flight
		tx.Do(l.PutWhole(next)...)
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
		v.Snapshots, v.Deleting = now.Snapshots, now.Deleting
	}
}

// unmergedSnapshots returns the volumes whose delta servers of ClonesLevel need in the full list,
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
	l, err := records.DecodeSnapshotList(whole.Entry, changed.Entry)
	if err != nil {
		return err
	}
	tx := s.db.Begin()
	if l.Changes.AppliesTo(&l.Base) {
		tx.Do(l.PutWhole(&l.SnapshotsRecord)...)
	} else {
		tx.Delete(l.Changed.Key)
	}
	tx.If(l.Unchanged()...)
	return tx.Try(ctx)
}
