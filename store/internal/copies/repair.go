package copies

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// MayBeStored returns a test of whether an unknown clone of a volume may have objects. A hold
// outlasts its clone until the origin has a gateway. In a folder or a bucket, the client has looked.
func (t *Table) MayBeStored(origin *schema.VolumeRecord) func(cloneID string) bool {
	unsure, stored := origin.Stores[0].URL != schema.ClusterStore, map[string]bool{}
	for _, on := range t.diskOwners {
		disk := t.Disks[on]
		unsure = unsure || disk.mod < t.RestoredAt || disk.Rec.Error != ""
		for _, c := range t.unlisted(on) {
			stored[c.VolumeID] = true
		}
	}
	return func(cloneID string) bool { return unsure || stored[cloneID] }
}

// VolumesToRepair returns the idle volumes that a disk's daemon must serve to repair their copies.
// repairDisk chooses one daemon for each volume, by its first part.
func (t *Table) VolumesToRepair(on string, after time.Duration) []string {
	row := t.Disks[on]
	if row == nil || !t.Offers(on) {
		return nil
	}
	ids := t.retiredToRepair(on, row.Rec.DiskID)
	for id := range t.OnDisk[row.Rec.DiskID] {
		if _, ok := t.tendedBy(on, id, after); !ok {
			continue
		}
		v := t.Volumes[id]
		l := t.Logs[v.Rec.LogID]
		r := t.Reconciliation(v)
		unreconciled := r.Due && r.MovedFrom == "" && v.Rec.Stores[0].URL == schema.ClusterStore
		needsOpen := unreconciled || (l.Rec.Epoch > 0 && needsExamining(v.Rec))
		if needsOpen || t.somePartNeedsGateway(id, l.Rec.Epoch == 0 && !r.Due) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// tendedBy reports whether a volume is idle, and a disk's daemon is the one to open it. set is that of its first part.
func (t *Table) tendedBy(on, id string, after time.Duration) (set schema.CopySetRecord, ok bool) {
	v := t.Volumes[id]
	if v == nil || v.Rec == nil || !v.Rec.DeletingSince.IsZero() {
		return set, false
	}
	l := t.Logs[v.Rec.LogID]
	if l == nil || !t.Recoverable(l, after) || l.Writer != nil && t.neighbors.QueueOf(id) != nil {
		// a job's owner repairs the copies while it has the volume
		return set, false
	}
	set = t.Sets[id].InGeneration(t.Generation)
	if v.Rec.Stores[0].URL != schema.ClusterStore && set.CompleteCopies() == 0 {
		// a move to the store disks has not begun; only the log knows whether a move has finished
		return set, false
	}
	return set, t.repairDisk(&set) == on
}

// needsExamining reports whether an open would tell if an encrypted volume has plain blocks.
func needsExamining(v *schema.VolumeRecord) bool {
	return v.Keys != nil && v.PartlyPlain == nil && !v.IsMoving()
}

func (t *Table) somePartNeedsGateway(volumeID string, neverOpened bool) bool {
	return slices.ContainsFunc(t.SetsOf(volumeID), func(rec *schema.CopySetRecord) bool {
		set := rec.InGeneration(t.Generation)
		return t.NeedsGateway(&set, neverOpened) || t.Volumes[volumeID] != nil && t.copiesDiffer(volumeID, &set)
	})
}

// repairDisk returns the disk whose daemon repairs a copy set: the first by name that has an available
// complete copy, or any available copy if no copy is known to be complete. Draining daemons come
// last.
func (t *Table) repairDisk(set *schema.CopySetRecord) string {
	complete, best, draining := set.CompleteCopies(), "", true
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on := t.copyState(c)
		if (state != CopyOK && state != CopyDraining) || (complete > 0 && !c.Complete) {
			continue
		}
		late := state == CopyDraining
		if best == "" || draining && !late || draining == late && on < best {
			best, draining = on, late
		}
	}
	return best
}

// NeedsGateway reports whether a gateway could bring the volume closer to its number of complete, available
// copies. A volume that was never opened has no objects, so its copies are complete.
func (t *Table) NeedsGateway(set *schema.CopySetRecord, neverOpened bool) bool {
	good, wanted, a := map[string]bool{}, false, t.account(set)
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on := t.stateIn(set, &a, i)
		switch {
		case state == CopyOK && t.isRepairable(set, c), state == CopyFailed && t.FailingFor(on) == 0:
			// the disk is available, but has lost the copy
			return true
		case state == CopyOK && (c.Complete || neverOpened):
			good[DaemonOfDisk(on)] = true
		case state == CopyOK && !t.awaitsPostponedCopy(set):
			return true
		case state == CopyOK:
		case state == CopyDraining, state == CopyLost, t.isOverdue(on) && !t.isCopyPostponed(set, i):
			wanted = true
		}
	}
	if len(good) >= set.Wanted() {
		return len(set.Copies) > set.Wanted() // the others can be removed
	}
	if !wanted && len(set.Copies) >= set.Wanted() {
		return false
	}
	_, err := t.place(set, 1, PlacementHints{})
	return err == nil
}

// isOverdue reports whether the copies on an unavailable disk must be rebuilt elsewhere. The grace
// time and safety limit for replicas of logs apply.
func (t *Table) isOverdue(on string) bool {
	limits := t.Planner.Limits
	return !t.Planner.Paused && t.Liveness.Brake(view.PlannerLimits(&limits, 0)) == "" &&
		t.FailingFor(on) >= time.Duration(limits.GraceSeconds)*time.Second
}

// HasCopyOf says whether a daemon has reported a copy of the volume.
func (v *View) HasCopyOf(volumeID string) bool {
	v.RLock()
	defer v.RUnlock()
	for _, row := range v.t.Disks {
		if slices.ContainsFunc(row.Rec.Copies, func(c schema.StoredCopy) bool { return c.VolumeID == volumeID }) {
			return true
		}
	}
	return false
}
