package store

import (
	"context"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcd keeps each value of a key until it compacts its history. So a long list of snapshots is seldom written whole: a second record has what
// has changed since.
//
// Servers of clonesLevel know only the whole list. While they are admitted, the changes are limited to what they can do without: see
// [snapshotChanges.essential].

// shortList is the size up to which a list is always written whole.
const shortList = 1 << 10

// snapshotChanges is how a volume's list of snapshots differs from its snapshotsRecord.
type snapshotChanges struct {
	version
	// BaseEpoch and BaseNumber name that record. If a server of clonesLevel has written another one, the changes no longer count.
	BaseEpoch  uint64 `json:"base_epoch"`
	BaseNumber int64  `json:"base_number"`
	// Written is how many bytes the earlier changes of that record had.
	Written int `json:"written,omitempty"`

	Epoch    uint64   `json:"epoch"`
	Number   int64    `json:"number"`
	Deleting []string `json:"deleting,omitempty"`
	Waits    bool     `json:"waits,omitempty"`

	// Removed and Alone name snapshots by their index in the record; Removed is sorted. Added follow the record's snapshots.
	Removed []int         `json:"removed,omitempty"`
	Alone   map[int]int64 `json:"alone,omitempty"`
	Added   []Snapshot    `json:"added,omitempty"`
}

// changesBetween returns what turns base into next.
func changesBetween(base, next *snapshotsRecord) *snapshotChanges {
	c := &snapshotChanges{
		version: current(), BaseEpoch: base.Epoch, BaseNumber: base.Number,
		Epoch: next.Epoch, Number: next.Number, Deleting: next.Deleting, Waits: next.Waits, Alone: map[int]int64{}, Added: next.Snapshots,
	}
	for i := range base.Snapshots {
		old := &base.Snapshots[i]
		if len(c.Added) == 0 || !old.sameAs(&c.Added[0]) {
			c.Removed = append(c.Removed, i)
			continue
		}
		if alone := c.Added[0].AloneBytes; alone != old.AloneBytes {
			c.Alone[i] = alone
		}
		c.Added = c.Added[1:]
	}
	return c
}

// sameAs compares all but AloneBytes.
func (s *Snapshot) sameAs(o *Snapshot) bool {
	return s.SnapshotID == o.SnapshotID && s.Name == o.Name && s.SizeBytes == o.SizeBytes && s.CreatedAt.Equal(o.CreatedAt)
}

// areOf reports whether the changes count for a record. Either may be nil.
func (c *snapshotChanges) areOf(base *snapshotsRecord) bool {
	return c != nil && base != nil && c.V != 0 && base.V != 0 && c.BaseEpoch == base.Epoch && c.BaseNumber == base.Number
}

// essential reports whether a server that sees only base could decide wrongly.
func (c *snapshotChanges) essential(base *snapshotsRecord) bool {
	return len(c.Removed)+len(c.Added) > 0 || !slices.Equal(c.Deleting, base.Deleting)
}

// appliedTo returns the present list. c and base may be nil.
func (c *snapshotChanges) appliedTo(base *snapshotsRecord) snapshotsRecord {
	switch {
	case base == nil:
		return snapshotsRecord{}
	case !c.areOf(base):
		return *base
	}
	all := make([]Snapshot, 0, len(base.Snapshots)+len(c.Added))
	for i, one := range base.Snapshots {
		if alone, ok := c.Alone[i]; ok {
			one.AloneBytes = alone
		}
		if _, removed := slices.BinarySearch(c.Removed, i); !removed {
			all = append(all, one)
		}
	}
	return snapshotsRecord{version: current(), Epoch: c.Epoch, Number: c.Number, Snapshots: append(all, c.Added...), Deleting: c.Deleting, Waits: c.Waits}
}

// snapshotList is a volume's list of snapshots as read from etcd.
type snapshotList struct {
	snapshotsRecord // with its changes

	whole, changed entry
	base           snapshotsRecord
	changes        snapshotChanges
}

func decodeSnapshotList(whole, changed entry) (l *snapshotList, err error) {
	l = &snapshotList{whole: whole, changed: changed}
	if l.base, err = decodeIf[snapshotsRecord](whole); err != nil {
		return nil, err
	}
	if l.changes, err = decodeIf[snapshotChanges](changed); err != nil {
		return nil, err
	}
	l.snapshotsRecord = l.changes.appliedTo(&l.base)
	return l, nil
}

func (l *snapshotList) unchanged() []clientv3.Cmp {
	return []clientv3.Cmp{l.whole.unchanged(), l.changed.unchanged()}
}

func (l *snapshotList) putWhole(next *snapshotsRecord) []clientv3.Op {
	return []clientv3.Op{put(l.whole.key, next), clientv3.OpDelete(l.changed.key)}
}

// putSnapshots returns what records the next list. It is written whole when its changes have together taken as many bytes as it has. cluster is
// the cluster's record as it was read with l.
func (s *Store) putSnapshots(l *snapshotList, next *snapshotsRecord, cluster entry) ([]clientv3.Cmp, []clientv3.Op) {
	c := changesBetween(&l.base, next)
	if l.changes.areOf(&l.base) {
		c.Written = l.changes.Written + len(l.changed.value)
	}
	ops := []clientv3.Op{put(l.changed.key, c)}
	switch size := len(l.whole.value); {
	case size <= shortList || c.Written+len(ops[0].ValueBytes()) >= size:
	case !c.essential(&l.base):
		return nil, ops
	case s.view.staysGuarded(cluster) && l.whole.mod > cluster.mod: // else a write of an older server may still be on its way
		return []clientv3.Cmp{cluster.unchanged()}, ops
	}
	return nil, l.putWhole(next)
}

// snapshotRow has both records of a volume's list in the view. Either may be nil.
type snapshotRow struct {
	base    *snapshotsRecord
	changes *snapshotChanges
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
		v, now := t.volumeRow(volumeID), row.changes.appliedTo(row.base)
		v.snapshots, v.deleting = now.Snapshots, now.Deleting
	}
}

// unsettledSnapshots returns the volumes with changes that servers of clonesLevel need in the whole list, or that these have left behind.
func (t *tables) unsettledSnapshots() (volumeIDs []string) {
	for id, row := range t.snapshotRecords {
		if c := row.changes; c != nil && (!c.areOf(row.base) || c.essential(row.base)) {
			volumeIDs = append(volumeIDs, id)
		}
	}
	return volumeIDs
}

// settleSnapshots moves the changes of a volume's list into the whole list, unless others have followed meanwhile.
func (s *Store) settleSnapshots(ctx context.Context, volumeID string) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	es, _, err := s.read(ctx, prefixSnapshots+volumeID, prefixSnapshotChanges+volumeID)
	if err != nil {
		return err
	}
	l, err := decodeSnapshotList(es[0], es[1])
	if err != nil {
		return err
	}
	ops := []clientv3.Op{clientv3.OpDelete(l.changed.key)}
	if l.changes.areOf(&l.base) {
		ops = l.putWhole(&l.snapshotsRecord)
	}
	_, _, err = s.commit(ctx, l.unchanged(), ops)
	return err
}
