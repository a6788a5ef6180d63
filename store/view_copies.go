package store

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
func (t *tables) setOf(volumeID, copyID string) *schema.CopySetRecord {
	return t.sets[setID(volumeID, partid.Of(copyID))]
}

// setsOf returns the copy sets of a volume's parts, beginning with the first part.
func (t *tables) setsOf(volumeID string) (all []*schema.CopySetRecord) {
	if first := t.sets[volumeID]; first != nil {
		all = append(all, first)
	}
	for _, p := range t.parts[volumeID] {
		if !p.Pending {
			all = append(all, t.sets[setID(volumeID, p.PartID)])
		}
	}
	return all
}

// isListed reports whether a copy is in its volume's record.
func (t *tables) isListed(c *StoredCopy) bool {
	if set := t.setOf(c.VolumeID, c.CopyID); set != nil {
		return set.Find(c.CopyID) != nil
	}
	pending := schema.CopySetRecord{Parts: t.parts[c.VolumeID]}
	return pending.Part(partid.Of(c.CopyID)).Find(c.CopyID) != nil
}

// volumeIDsOn returns the volumes with a registered copy on a disk, sorted.
func (t *tables) volumeIDsOn(diskID string) (ids []string) {
	for id := range t.onDisk[diskID] {
		ids = append(ids, volumeOfSet(id))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (t *tables) setCopies(volumeID string, rec *schema.CopySetRecord, mod int64) {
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
		if id := setID(volumeID, part); t.sets[id] == nil {
			t.addSet(id, rec.Part(part), mod)
		}
	}
}

func (t *tables) removeCopies(volumeID string) {
	for _, p := range t.parts[volumeID] {
		t.removeSet(setID(volumeID, p.PartID))
		delete(t.departures, setID(volumeID, p.PartID))
	}
	t.removeSet(volumeID)
	delete(t.departures, volumeID)
	delete(t.parts, volumeID)
}

func (t *tables) addSet(id string, set *schema.CopySetRecord, mod int64) {
	t.sets[id], t.auditRound = set, max(t.auditRound, set.AuditRound)
	t.scatter.Add(set.Wanted(), diskIDsOf(set.Copies))
	for i := range set.Copies {
		c := &set.Copies[i]
		c.SetRevision = mod
		if t.onDisk[c.DiskID] == nil {
			t.onDisk[c.DiskID], t.rebuilding[c.DiskID] = make(map[string]bool), make(map[string]bool)
		}
		t.onDisk[c.DiskID][id], t.rebuilding[c.DiskID][id] = true, true
		t.arrivals[c.DiskID]++
		t.daemonChanged(daemonOfDisk(t.diskOwners[c.DiskID]))
	}
	for _, c := range set.Copies {
		t.placeDisk(t.diskOwners[c.DiskID])
	}
}

func (t *tables) removeSet(id string) {
	set := t.sets[id]
	if set == nil {
		return
	}
	t.noteDepartures(id, set)
	t.scatter.Remove(set.Wanted(), diskIDsOf(set.Copies))
	for _, c := range set.Copies {
		delete(t.onDisk[c.DiskID], id)
		delete(t.rebuilding[c.DiskID], id)
		t.placeDisk(t.diskOwners[c.DiskID])
		t.daemonChanged(daemonOfDisk(t.diskOwners[c.DiskID]))
	}
	delete(t.sets, id)
}

func diskIDsOf(copies []schema.CopyRecord) []string {
	ids := make([]string, len(copies))
	for i := range copies {
		ids[i] = copies[i].DiskID
	}
	return ids
}
