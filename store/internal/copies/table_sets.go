package copies

import (
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/schema"
)

// The view has a copy set for each part of a volume. The ID of the first part's set is the volume's ID.

func setID(volumeID, partID string) string {
	if partID == partid.First {
		return volumeID
	}
	return volumeID + "/" + partID
}

func volumeOfSet(id string) string {
	volumeID, _, _ := strings.Cut(id, "/")
	return volumeID
}

// setOf returns the copy set to which a copy would belong, or nil.
func (t *Table) setOf(volumeID, copyID string) *schema.CopySetRecord {
	return t.Sets[setID(volumeID, partid.Of(copyID))]
}

// SetsOf returns the copy sets of a volume's parts, beginning with the first part.
func (t *Table) SetsOf(volumeID string) (all []*schema.CopySetRecord) {
	if first := t.Sets[volumeID]; first != nil {
		all = append(all, first)
	}
	for _, p := range t.parts[volumeID] {
		if !p.Pending {
			all = append(all, t.Sets[setID(volumeID, p.PartID)])
		}
	}
	return all
}

// IsListed reports whether a copy is in its volume's record.
func (t *Table) IsListed(c *schema.StoredCopy) bool {
	if set := t.setOf(c.VolumeID, c.CopyID); set != nil {
		return set.Find(c.CopyID) != nil
	}
	pending := schema.CopySetRecord{Parts: t.parts[c.VolumeID]}
	return pending.Part(partid.Of(c.CopyID)).Find(c.CopyID) != nil
}

// volumeIDsOn returns the volumes with a registered copy on a disk, sorted.
func (t *Table) volumeIDsOn(diskID string) (ids []string) {
	for id := range t.OnDisk[diskID] {
		ids = append(ids, volumeOfSet(id))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// SetCopies replaces the copy sets of a volume's parts.
func (t *Table) SetCopies(volumeID string, rec *schema.CopySetRecord, mod int64) {
	for _, p := range t.parts[volumeID] {
		if now := rec.FindPart(p.PartID); now == nil || now.Number != p.Number || now.AuditRound != p.AuditRound {
			t.removeSet(setID(volumeID, p.PartID))
		}
	}
	t.removeSet(volumeID)
	if delete(t.parts, volumeID); len(rec.Parts) > 0 {
		t.parts[volumeID] = rec.Parts
	}
	for _, part := range rec.PartIDs() {
		if id := setID(volumeID, part); t.Sets[id] == nil {
			t.addSet(id, rec.Part(part), mod)
		}
	}
}

func (t *Table) removeCopies(volumeID string) {
	for _, p := range t.parts[volumeID] {
		t.removeSet(setID(volumeID, p.PartID))
		delete(t.departures, setID(volumeID, p.PartID))
	}
	t.removeSet(volumeID)
	delete(t.departures, volumeID)
	delete(t.parts, volumeID)
}

func (t *Table) addSet(id string, set *schema.CopySetRecord, mod int64) {
	t.Sets[id], t.auditRound = set, max(t.auditRound, set.AuditRound)
	t.Scatter.Add(set.Wanted(), diskIDsOf(set.Copies))
	for i := range set.Copies {
		c := &set.Copies[i]
		c.SetRevision = mod
		if t.OnDisk[c.DiskID] == nil {
			t.OnDisk[c.DiskID], t.rebuilding[c.DiskID] = make(map[string]bool), make(map[string]bool)
		}
		t.OnDisk[c.DiskID][id], t.rebuilding[c.DiskID][id] = true, true
		t.arrivals[c.DiskID]++
		t.neighbors.CopiesChanged(DaemonOfDisk(t.diskOwners[c.DiskID]))
	}
	for _, c := range set.Copies {
		t.placeDisk(t.diskOwners[c.DiskID])
	}
}

func (t *Table) removeSet(id string) {
	set := t.Sets[id]
	if set == nil {
		return
	}
	t.noteDepartures(id, set)
	t.Scatter.Remove(set.Wanted(), diskIDsOf(set.Copies))
	for _, c := range set.Copies {
		delete(t.OnDisk[c.DiskID], id)
		delete(t.rebuilding[c.DiskID], id)
		t.placeDisk(t.diskOwners[c.DiskID])
		t.neighbors.CopiesChanged(DaemonOfDisk(t.diskOwners[c.DiskID]))
	}
	delete(t.Sets, id)
}

func diskIDsOf(copies []schema.CopyRecord) []string {
	ids := make([]string, len(copies))
	for i := range copies {
		ids[i] = copies[i].DiskID
	}
	return ids
}

// FirstSet returns the copy set of a volume's first part, or nil.
func (t *Table) FirstSet(volumeID string) *schema.CopySetRecord { return t.Sets[volumeID] }
