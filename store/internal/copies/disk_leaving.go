package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// maxEvictions is how many copies leave a nearly full disk at a time.
const maxEvictions = 4

// CopiesToEvict returns the IDs of the copies that must be moved off a nearly full disk. They count
// as draining, so gateways of any release, or agents, move them. before is the result for the
// previous report: a copy stays selected while its replacement is rebuilt.
func (v *View) CopiesToEvict(r *ReportDiskRequest, before []string) (ids []string) {
	v.RLock()
	defer v.RUnlock()
	t := v.t
	crowded := t.isCrowded(&r.Disk, r.Copies, time.Now())
	if len(before) == 0 && !crowded {
		return nil
	}
	lacking := t.fullThreshold(&r.Disk)*5/4 - r.FreeBytes // so that the next write does not make the disk nearly full again
	var others []schema.StoredCopy
	for _, c := range r.Copies {
		set := t.setOf(c.VolumeID, c.CopyID)
		switch {
		case set == nil || set.Find(c.CopyID) == nil:
			if _, removed := t.unneeded[r.DaemonID][c.CopyID]; removed {
				lacking -= c.Bytes
			}
		case slices.Contains(before, c.CopyID) && t.hasSuccessor(set) && !t.yields(set, c.CopyID):
			ids, lacking = append(ids, c.CopyID), lacking-c.Bytes
		case c.Bytes > 0:
			others = append(others, c)
		}
	}
	if !crowded || r.Error != "" || t.Planner.Paused {
		return ids
	}
	var roomiest int64 // spares a full cluster a failing placement for each copy
	for _, row := range t.Disks {
		if row.Placeable.Up && !row.Placeable.Draining && !row.Placeable.ReadOnly {
			roomiest = max(roomiest, row.Rec.FreeBytes-t.fullThreshold(&row.Rec.Disk))
		}
	}
	for _, c := range sortForEviction(others, lacking) {
		if lacking <= 0 || len(ids) == maxEvictions {
			break
		}
		if c.Bytes <= roomiest && t.canEvict(c) {
			ids, lacking = append(ids, c.CopyID), lacking-c.Bytes
		}
	}
	slices.Sort(ids)
	return ids
}

// sortForEviction sorts the copies that free enough space first, in ascending size, and then the
// other copies in descending size.
func sortForEviction(all []schema.StoredCopy, lacking int64) []schema.StoredCopy {
	slices.SortStableFunc(all, func(a, b schema.StoredCopy) int {
		if a.Bytes >= lacking && b.Bytes >= lacking {
			return cmp.Compare(a.Bytes, b.Bytes)
		}
		return cmp.Compare(b.Bytes, a.Bytes)
	})
	return all
}

// hasSuccessor reports whether a part has enough available copies besides those that leave.
func (t *Table) hasSuccessor(set *schema.CopySetRecord) bool {
	a := t.account(set)
	return (a.Staying | a.Misplaced).Len() >= set.Wanted()
}

// yields reports whether another copy of the volume must be moved first. Two disks may have chosen
// the same volume concurrently.
func (t *Table) yields(set *schema.CopySetRecord, copyID string) bool {
	return slices.ContainsFunc(set.Copies, func(o schema.CopyRecord) bool {
		return o.CopyID < copyID && t.isLeaving(&o)
	})
}

func (t *Table) isLeaving(c *schema.CopyRecord) bool {
	row := t.Disks[t.diskOwners[c.DiskID]]
	return row != nil && slices.Contains(row.Rec.Leaving, c.CopyID)
}

// canEvict reports whether the volume's copies are healthy, and another disk can take this copy
// without becoming nearly full.
func (t *Table) canEvict(stored schema.StoredCopy) bool {
	if v := t.Volumes[stored.VolumeID]; v != nil && v.Rec != nil &&
		(v.Rec.IsMoving() || !v.Rec.DeletingSince.IsZero()) {
		return false
	}
	set := t.setOf(stored.VolumeID, stored.CopyID).InGeneration(t.Generation)
	for i := range set.Copies {
		c := &set.Copies[i]
		state, _ := t.copyState(c)
		if !c.Complete || state != CopyOK && (state != CopyDraining || c.CopyID != stored.CopyID) {
			return false
		}
	}
	r := t.placementRequest(&set, 1, t.optionalHints(stored.VolumeID, &set, nil))
	r.ReplicaBytes = max(r.ReplicaBytes, stored.Bytes)
	_, err := t.search(t.NotFullIndex, &set, r, PlacementHints{replacing: t.diskOwners[set.Find(stored.CopyID).DiskID]})
	return len(set.Copies) == set.Wanted() && err == nil
}
