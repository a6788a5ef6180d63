package schema

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"
)

// DiskChangesRecord says how a disk's last report differs from its DiskRecord, the base. Most reports change only a
// few sizes, and etcd keeps each revision of a key for an hour or two.
//
// Whatever makes a disk or a copy unfit goes into the base.
type DiskChangesRecord struct {
	Header
	// Base is the ReportedAt of the base, which a drain or an audit round leaves as it is. With another base, the
	// changes are obsolete.
	Base time.Time `json:"base"`
	// Written is the total size in bytes of the earlier changes of the same base.
	Written int `json:"written,omitempty"`

	ReportedAt time.Time `json:"reported_at"`
	SizeBytes  int64     `json:"size_bytes"`
	UsedBytes  int64     `json:"used_bytes"`
	FreeBytes  int64     `json:"free_bytes"`

	// Grown has two varints for each copy of the base whose Bytes have changed: how many copies lie between it and the
	// previous such copy, and the difference.
	Grown []byte `json:"grown,omitempty"`
	// Removed has sorted indexes in the base. A copy with other changes is both removed and added.
	Removed []int        `json:"removed,omitempty"`
	Added   []StoredCopy `json:"added,omitempty"`
}

// AppliesTo reports whether the changes belong to this base. c may be nil.
func (c *DiskChangesRecord) AppliesTo(base *DiskRecord) bool {
	return c != nil && c.V != 0 && base.V != 0 && c.Base.Equal(base.ReportedAt)
}

// ChangesTo returns the changes from a base to the next report, or false if that report needs a new base. The copies of
// both are sorted by ID.
func (d *DiskRecord) ChangesTo(next *DiskRecord) (c DiskChangesRecord, ok bool) {
	rest := *next
	rest.Copies, rest.SizeBytes, rest.UsedBytes, rest.FreeBytes = d.Copies, d.SizeBytes, d.UsedBytes, d.FreeBytes
	if !rest.SameReport(d) {
		return c, false
	}
	c = DiskChangesRecord{
		Header: NewHeader(), Base: d.ReportedAt, ReportedAt: next.ReportedAt,
		SizeBytes: next.SizeBytes, UsedBytes: next.UsedBytes, FreeBytes: next.FreeBytes,
	}
	left, unchanged := next.Copies, 0
	for i, old := range d.Copies {
		for ; len(left) > 0 && left[0].CopyID < old.CopyID; left = left[1:] {
			c.Added = append(c.Added, left[0])
		}
		if len(left) == 0 || left[0].CopyID != old.CopyID {
			c.Removed, unchanged = append(c.Removed, i), unchanged+1
			continue
		}
		now, growth := left[0], left[0].Bytes-old.Bytes
		left, old.Bytes = left[1:], now.Bytes
		switch {
		case now.Damaged != old.Damaged || now.Missing != old.Missing:
			return c, false
		case now != old:
			c.Removed, c.Added = append(c.Removed, i), append(c.Added, now)
		case growth != 0:
			c.Grown, unchanged = binary.AppendVarint(binary.AppendVarint(c.Grown, int64(unchanged)), growth), -1
		}
		unchanged++
	}
	c.Added = append(c.Added, left...)
	return c, true
}

// With returns the disk's last report. It changes neither record, and c may be nil.
func (d *DiskRecord) With(c *DiskChangesRecord) *DiskRecord {
	if !c.AppliesTo(d) {
		return d
	}
	out := *d
	out.ReportedAt, out.SizeBytes, out.UsedBytes, out.FreeBytes = c.ReportedAt, c.SizeBytes, c.UsedBytes, c.FreeBytes
	out.Copies = append(make([]StoredCopy, 0, len(d.Copies)+len(c.Added)), d.Copies...)
	for b, left := c.Grown, out.Copies; len(b) > 0; {
		skip, n := binary.Varint(b)
		growth, m := binary.Varint(b[max(0, n):])
		if n <= 0 || m <= 0 || skip < 0 || skip >= int64(len(left)) {
			break // no server writes that
		}
		left[skip].Bytes += growth
		b, left = b[n+m:], left[skip+1:]
	}
	kept := out.Copies[:0]
	for i, one := range out.Copies {
		if _, removed := slices.BinarySearch(c.Removed, i); !removed {
			kept = append(kept, one)
		}
	}
	if out.Copies = append(kept, c.Added...); len(c.Added) > 0 {
		slices.SortFunc(out.Copies, func(a, b StoredCopy) int { return strings.Compare(a.CopyID, b.CopyID) })
	}
	return &out
}
