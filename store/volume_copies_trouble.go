package store

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/internal/partid"
	"github.com/gravenio/graven/store/internal/schema"
)

// WeakCopies is a degraded volume: too few of its copies are complete and available.
type WeakCopies struct {
	VolumeID string
	// Title names the volume, which may have been deleted before its clones.
	Title string
	// Name and LogID identify the volume and its log; "" for a deleted volume.
	Name, LogID string
	Served      bool
	Copies      []VolumeCopy
	Wanted      int
	// Known says whether any copy is known to be complete. After a restore of etcd, a gateway has
	// to find out.
	Known bool
	// NoDisk says why no further copy can be placed; "" if a copy can be placed, or is being
	// rebuilt.
	NoDisk string
	// Clones are the clones that also depend on these copies.
	Clones []Dependent
}

// AtHand reports whether the copy is available.
func (c *VolumeCopy) AtHand() bool { return c.State == CopyOK || c.State == CopyDraining }

// WeakCopies returns the volumes that have too few complete, available copies, sorted by
// title. A copy with missing objects does not count. Volumes that no gateway has opened are
// omitted, because they have no objects yet.
func (v *View) WeakCopies() []WeakCopies {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var out []WeakCopies
	for id, rec := range v.t.sets {
		if rec.PartID != partid.First {
			continue
		}
		set := *v.t.weakestSet(id)
		if v.t.completeAndAvailable(&set) >= set.Wanted() {
			continue
		}
		weak := WeakCopies{VolumeID: id, Title: v.t.titleOfVolume(id), Wanted: set.Wanted(), Known: set.CompleteCopies() > 0}
		if vol := v.t.volumes[id]; vol != nil && vol.rec != nil {
			weak.LogID = vol.rec.LogID
			l := v.t.logs[weak.LogID]
			if l == nil || l.rec.Epoch == 0 || !vol.rec.DeletingSince.IsZero() || vol.rec.Stores[0].URL != ClusterStore { // a move to the store disks has not finished
				continue
			}
			weak.Name, weak.Served = vol.rec.Name, l.writer != nil && !l.writer.rec.Recovering
		}
		weak.Copies = v.t.publicCopies(id, &set)
		if !slices.ContainsFunc(weak.Copies, func(c VolumeCopy) bool { return c.AtHand() && !c.Complete }) {
			if _, err := v.t.place(&set, 1, placementHints{}); err != nil {
				weak.NoDisk = err.Error()
			}
		}
		out = append(out, weak)
	}
	v.t.addDependents(out)
	slices.SortFunc(out, func(a, b WeakCopies) int {
		return cmp.Or(cmp.Compare(a.Title, b.Title), cmp.Compare(a.VolumeID, b.VolumeID))
	})
	return out
}

// completeAndAvailable counts at most one copy for each daemon.
func (t *tables) completeAndAvailable(set *schema.CopySetRecord) int {
	daemons := make([]string, 0, maxCopies)
	for i := range set.Copies {
		c := &set.Copies[i]
		if state, on := t.copyState(c); c.Complete && (state == CopyOK || state == CopyDraining) && t.reported(c).Missing == 0 && !slices.Contains(daemons, daemonOfDisk(on)) {
			daemons = append(daemons, daemonOfDisk(on))
		}
	}
	return len(daemons)
}

// CopySort groups copies.
type CopySort struct {
	State    CopyState
	Complete bool
}

// DiskCounts sums up the disks that daemons offer, and the copies on them.
type DiskCounts struct {
	// SizeBytes, UsedBytes and FreeBytes are those of disks that can be used now.
	SizeBytes, UsedBytes, FreeBytes int64
	Damaged                         int
	Copies                          map[CopySort]int
}

// CountDisks counts the disks and the copies.
func (v *View) CountDisks() DiskCounts {
	v.mu.RLock()
	defer v.mu.RUnlock()
	out := DiskCounts{Copies: make(map[CopySort]int)}
	for id, row := range v.t.disks {
		d := row.rec
		for i := range d.Copies {
			out.Damaged += d.Copies[i].Damaged
		}
		if v.t.offers(id) && d.Error == "" {
			out.SizeBytes, out.UsedBytes, out.FreeBytes = out.SizeBytes+d.SizeBytes, out.UsedBytes+d.UsedBytes, out.FreeBytes+d.FreeBytes
		}
	}
	for _, rec := range v.t.sets {
		set := rec.InGeneration(v.t.generation)
		for i := range set.Copies {
			state, _ := v.t.copyState(&set.Copies[i])
			out.Copies[CopySort{state, set.Copies[i].Complete}]++
		}
	}
	return out
}
