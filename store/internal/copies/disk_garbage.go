package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/store/internal/schema"
)

// On a tight disk, gateways collect nearly all garbage, and agents do that for idle volumes. To move a copy takes far
// longer, and an operator can do nothing about garbage. So a disk is nearly full only by what will stay on it.

const (
	// leastGarbage is how many bytes of garbage are worth the open of an idle volume.
	leastGarbage = 8 << 20
	// maxCollections is how many idle volumes an agent is asked to collect at a time. One would do, unless it fails.
	maxCollections = 4
)

// isCrowded reports whether a disk is nearly full even without its garbage. Beyond the fill limit, garbage is no
// excuse: its collection may be stuck, or slower than the guests.
func (t *Table) isCrowded(d *schema.Disk, copies []schema.StoredCopy, at time.Time) bool {
	if !t.IsNearlyFull(d) {
		return false
	}
	if !collects(d) || d.FreeBytes < headroom.ForGuests(capacityOf(d), t.maxFillPercent()) {
		return true
	}
	free := d.FreeBytes
	for i := range copies {
		free += t.garbageIn(&copies[i], at)
	}
	return free < t.fullThreshold(d)
}

// garbageIn estimates how much of a copy, as it was reported at some time, is garbage.
//
// The disk's report and the volume's are of different moments, and garbage comes and goes in between. What the volume
// needs changes far less, so all beyond that counts as garbage. If the volume has none and the disk's report is the
// newer one, the excess is something else, such as new data.
func (t *Table) garbageIn(c *schema.StoredCopy, at time.Time) int64 {
	v := t.Volumes[c.VolumeID]
	if v == nil || v.Report == nil || v.Report.StoredBytes == 0 || !t.IsListed(c) {
		return 0
	}
	r, sets := v.Report, t.SetsOf(c.VolumeID)
	if r.GarbageBytes < leastGarbage && !at.Before(r.At) {
		return 0
	}
	if len(sets) > 1 { // no report says in which parts the garbage is
		return int64(float64(c.Bytes) * float64(r.GarbageBytes) / float64(r.StoredBytes))
	}
	return max(0, c.Bytes-(r.StoredBytes-r.GarbageBytes))
}

// yieldOf returns how much a copy is sure to shrink on a tight disk after the loss of a host. Under writes, it stays a
// seventh larger than at rest: 1.3 times its data instead of 1.15.
func (t *Table) yieldOf(c *schema.StoredCopy) int64 {
	v := t.Volumes[c.VolumeID]
	if v == nil || v.Report == nil || v.Report.StoredBytes <= 0 || !t.IsListed(c) {
		return 0
	}
	if set := t.Sets[c.VolumeID]; set == nil || set.MinCopies >= set.Wanted() { // it can't collect after a loss
		return 0
	}
	garbage := int64(float64(c.Bytes) * float64(v.Report.GarbageBytes) / float64(v.Report.StoredBytes))
	garbage = min(garbage, c.Bytes)
	return max(0, garbage-(c.Bytes-garbage)/7)
}

// collects reports whether a disk tells gateways to collect all garbage.
func collects(d *schema.Disk) bool {
	return d.Error == "" && headroom.IsTight(d.UsedBytes, d.FreeBytes)
}

// VolumesToTend returns the idle volumes that a disk's daemon must serve: those to repair, or else those with the most
// garbage on tight disks. An agent works on one volume at a time, and a repair must not queue behind collections.
func (t *Table) VolumesToTend(on string, after time.Duration) []string {
	ids, row := t.VolumesToRepair(on, after), t.Disks[on]
	if len(ids) > 0 || row == nil || !t.Offers(on) {
		return ids
	}
	for id := range t.OnDisk[row.Rec.DiskID] {
		v := t.Volumes[id]
		if v == nil || v.Report == nil || v.Report.GarbageBytes < leastGarbage {
			continue
		}
		if set, ok := t.tendedBy(on, id, after); ok && len(v.Rec.Stores) == 1 && set.CompleteCopies() > 0 &&
			t.IsOnTightDisk(id) {
			ids = append(ids, id)
		}
	}
	garbage := func(id string) int64 { return t.Volumes[id].Report.GarbageBytes }
	slices.SortFunc(ids, func(a, b string) int {
		return cmp.Or(cmp.Compare(garbage(b), garbage(a)), cmp.Compare(a, b))
	})
	return ids[:min(len(ids), maxCollections)]
}

// IsOnTightDisk reports whether a complete copy of a volume is on a disk that tells gateways to collect all garbage.
func (t *Table) IsOnTightDisk(volumeID string) bool {
	return slices.ContainsFunc(t.SetsOf(volumeID), func(set *schema.CopySetRecord) bool {
		return slices.ContainsFunc(set.Copies, func(c schema.CopyRecord) bool {
			name := t.diskOwners[c.DiskID]
			return c.Complete && t.Offers(name) && collects(&t.Disks[name].Rec.Disk)
		})
	})
}
