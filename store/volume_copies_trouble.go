package store

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
)

// WeakCopies is a volume that has fewer than two complete copies at hand.
type WeakCopies struct {
	VolumeID string
	// Title names the volume, which may have been deleted before its clones.
	Title string
	// Name and LogID are those of the volume and its log, or "".
	Name, LogID string
	Served      bool
	Copies      []VolumeCopy
	// Known says whether any copy is known to be complete. After a restore of etcd, a gateway has to find out.
	Known bool
	// NoDisk says why there is no place for another copy; "" if there is one, or a copy is being filled.
	NoDisk string
	// Clones need its copies, too.
	Clones []Dependent
}

// AtHand says whether the copy's objects can be read now.
func (c *VolumeCopy) AtHand() bool { return c.State == CopyOK || c.State == CopyDraining }

// WeakCopies returns the volumes that have fewer than two complete copies at hand, by title. A copy with missing objects does not count.
// Volumes that no gateway has opened have no objects yet.
func (v *View) WeakCopies() []WeakCopies {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var out []WeakCopies
	for id, rec := range v.t.sets {
		set := rec.InGeneration(v.t.life)
		if v.t.completeAtHand(&set) >= newCopies {
			continue
		}
		weak := WeakCopies{VolumeID: id, Title: v.t.titleOfVolume(id), Known: set.CompleteCopies() > 0}
		if vol := v.t.volumes[id]; vol != nil && vol.rec != nil {
			weak.LogID = vol.rec.LogID
			l := v.t.logs[weak.LogID]
			if l == nil || l.rec.Epoch == 0 || !vol.rec.DeletingSince.IsZero() || vol.rec.Stores[0].URL != ClusterStore { // it is only on its way there
				continue
			}
			weak.Name, weak.Served = vol.rec.Name, l.writer != nil && !l.writer.rec.Recovering
		}
		weak.Copies = v.t.shownCopies(id, &set)
		if !slices.ContainsFunc(weak.Copies, func(c VolumeCopy) bool { return c.AtHand() && !c.Complete }) {
			if _, err := v.t.place(&set, 1, wishes{}); err != nil {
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

func (t *tables) completeAtHand(set *schema.CopySetRecord) (n int) {
	for i := range set.Copies {
		if state, _ := t.copyState(&set.Copies[i]); set.Copies[i].Complete && (state == CopyOK || state == CopyDraining) && t.reported(&set.Copies[i]).Missing == 0 {
			n++
		}
	}
	return n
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
	for id := range v.t.disks {
		d := v.t.disk(id)
		out.Damaged += d.Damaged
		if v.t.offers(id) && d.Error == "" {
			out.SizeBytes, out.UsedBytes, out.FreeBytes = out.SizeBytes+d.SizeBytes, out.UsedBytes+d.UsedBytes, out.FreeBytes+d.FreeBytes
		}
	}
	for _, rec := range v.t.sets {
		set := rec.InGeneration(v.t.life)
		for i := range set.Copies {
			state, _ := v.t.copyState(&set.Copies[i])
			out.Copies[CopySort{state, set.Copies[i].Complete}]++
		}
	}
	return out
}
