package schema

import "slices"

// SnapshotChangesRecord is how a volume's list of snapshots differs from its SnapshotsRecord.
type SnapshotChangesRecord struct {
	Header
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

// AppliesTo reports whether the changes count for a record. Either may be nil.
func (c *SnapshotChangesRecord) AppliesTo(base *SnapshotsRecord) bool {
	return c != nil && base != nil && c.V != 0 && base.V != 0 && c.BaseEpoch == base.Epoch && c.BaseNumber == base.Number
}

// IsEssential reports whether a server that sees only base could decide wrongly.
func (c *SnapshotChangesRecord) IsEssential(base *SnapshotsRecord) bool {
	return len(c.Removed)+len(c.Added) > 0 || !slices.Equal(c.Deleting, base.Deleting)
}

// Apply returns the present list. c and base may be nil.
func (c *SnapshotChangesRecord) Apply(base *SnapshotsRecord) SnapshotsRecord {
	switch {
	case base == nil:
		return SnapshotsRecord{}
	case !c.AppliesTo(base):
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
	return SnapshotsRecord{Header: NewHeader(), Epoch: c.Epoch, Number: c.Number, Snapshots: append(all, c.Added...), Deleting: c.Deleting, Waits: c.Waits}
}

// DiffSnapshots returns what turns base into next.
func DiffSnapshots(base, next *SnapshotsRecord) *SnapshotChangesRecord {
	c := &SnapshotChangesRecord{
		Header: NewHeader(), BaseEpoch: base.Epoch, BaseNumber: base.Number,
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
