package schema

import "slices"

// SnapshotChangesRecord is the delta between a volume's SnapshotsRecord, called the base, and the
// current list of its snapshots.
type SnapshotChangesRecord struct {
	Header
	// BaseEpoch and BaseNumber identify the base. A stored delta of another base is obsolete.
	BaseEpoch  uint64 `json:"base_epoch"`
	BaseNumber int64  `json:"base_number"`
	// Written is the total size in bytes of the earlier deltas of the same base.
	Written int `json:"written,omitempty"`

	Epoch    uint64   `json:"epoch"`
	Number   int64    `json:"number"`
	Deleting []string `json:"deleting,omitempty"`
	Waits    bool     `json:"waits,omitempty"`

	// Removed and Alone name snapshots by their index in the base; Removed is sorted. Added are
	// appended to the base's snapshots.
	Removed []int         `json:"removed,omitempty"`
	Alone   map[int]int64 `json:"alone,omitempty"`
	Added   []Snapshot    `json:"added,omitempty"`
}

// AppliesTo reports whether the delta belongs to this base. Either may be nil.
func (c *SnapshotChangesRecord) AppliesTo(base *SnapshotsRecord) bool {
	return c != nil && base != nil && c.V != 0 && base.V != 0 && c.BaseEpoch == base.Epoch && c.BaseNumber == base.Number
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

// DiffSnapshots returns the delta from base to next.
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
