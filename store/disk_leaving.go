package store

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
)

// maxEvictions is how many copies leave a nearly full disk at a time.
const maxEvictions = 4

// copiesToEvict returns the IDs of the copies that must be moved off a nearly full disk. They count
// as draining, so gateways of any release, or agents, move them. before is the result for the
// previous report: a copy stays selected while its replacement is rebuilt.
func (v *View) copiesToEvict(r *ReportDiskRequest, before []string) (ids []string) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	t := v.t
	if len(before) == 0 && !t.isNearlyFull(&r.Disk) {
		return nil
	}
	lacking := t.fullThreshold(&r.Disk)*5/4 - r.FreeBytes // so that the next write does not make the disk nearly full again
	var others []StoredCopy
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
	if !t.isNearlyFull(&r.Disk) || r.Error != "" || t.planner.Paused {
		return ids
	}
	var roomiest int64 // spares a full cluster a failing placement for each copy
	for _, row := range t.disks {
		if row.placeable.Up && !row.placeable.Draining && !row.placeable.ReadOnly {
			roomiest = max(roomiest, row.rec.FreeBytes-t.fullThreshold(&row.rec.Disk))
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
func sortForEviction(all []StoredCopy, lacking int64) []StoredCopy {
	slices.SortStableFunc(all, func(a, b StoredCopy) int {
		if a.Bytes >= lacking && b.Bytes >= lacking {
			return cmp.Compare(a.Bytes, b.Bytes)
		}
		return cmp.Compare(b.Bytes, a.Bytes)
	})
	return all
}

// hasSuccessor reports whether a part has enough available copies besides those that leave.
func (t *tables) hasSuccessor(set *schema.CopySetRecord) bool {
	a := t.account(set)
	return (a.Staying | a.Misplaced).Len() >= set.Wanted()
}

// yields reports whether another copy of the volume must be moved first. Two disks may have chosen
// the same volume concurrently.
func (t *tables) yields(set *schema.CopySetRecord, copyID string) bool {
	return slices.ContainsFunc(set.Copies, func(o schema.CopyRecord) bool {
		return o.CopyID < copyID && t.isLeaving(&o)
	})
}

func (t *tables) isLeaving(c *schema.CopyRecord) bool {
	row := t.disks[t.diskOwners[c.DiskID]]
	return row != nil && slices.Contains(row.rec.Leaving, c.CopyID)
}

// canEvict reports whether the volume's copies are healthy, and another disk can take this copy
// without becoming nearly full.
func (t *tables) canEvict(stored StoredCopy) bool {
	if v := t.volumes[stored.VolumeID]; v != nil && v.rec != nil && (v.rec.IsMoving() || !v.rec.DeletingSince.IsZero()) {
		return false
	}
	set := t.setOf(stored.VolumeID, stored.CopyID).InGeneration(t.generation)
	for i := range set.Copies {
		c := &set.Copies[i]
		state, _ := t.copyState(c)
		if !c.Complete || state != CopyOK && (state != CopyDraining || c.CopyID != stored.CopyID) {
			return false
		}
	}
	r := t.placementRequest(&set, 1, t.optionalHints(stored.VolumeID, &set, nil))
	r.ReplicaBytes = max(r.ReplicaBytes, stored.Bytes)
	_, err := t.search(t.notFullIndex, &set, r, placementHints{replacing: t.diskOwners[set.Find(stored.CopyID).DiskID]})
	return len(set.Copies) == set.Wanted() && err == nil
}
