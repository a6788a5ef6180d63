package store

import (
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// etcd keeps every value of a key until it compacts its history. So a long list of snapshots is
// rarely rewritten in full: a second record holds the delta.

// shortList is the size up to which a list is always written whole.
const shortList = 1 << 10

// putSnapshots records the next list. The full list is rewritten once its deltas together have
// reached its size.
func putSnapshots(tx *txn.Txn, l *records.SnapshotList, next *schema.SnapshotsRecord) {
	c := schema.DiffSnapshots(&l.Base, next)
	if l.Changes.AppliesTo(&l.Base) {
		c.Written = l.Changes.Written + len(l.Changed.Value)
	}
	delta := txn.Put(l.Changed.Key, c)
	if size := len(l.Whole.Value); size <= shortList || c.Written+len(delta.ValueBytes()) >= size {
		tx.Do(l.PutWhole(next)...)
		return
	}
	tx.Do(delta)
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
