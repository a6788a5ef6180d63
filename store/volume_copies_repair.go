package store

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// volumesToRepair returns the idle volumes that a disk's daemon must serve to repair their copies.
// repairDisk chooses one daemon for each volume, by its first part.
func (t *tables) volumesToRepair(on string, after time.Duration) []string {
	row := t.disks[on]
	if row == nil || !t.offers(on) {
		return nil
	}
	ids := t.retiredToRepair(on, row.rec.DiskID)
	for id := range t.onDisk[row.rec.DiskID] {
		v := t.volumes[id]
		if v == nil || v.rec == nil || !v.rec.DeletingSince.IsZero() {
			continue
		}
		l := t.logs[v.rec.LogID]
		if l == nil || !t.recoverable(l, after) || l.writer != nil && t.jobs.queues[id] != nil { // a job's owner repairs the copies while it has the volume
			continue
		}
		set := t.sets[id].InGeneration(t.generation)
		if v.rec.Stores[0].URL != ClusterStore && set.CompleteCopies() == 0 { // a move to the store disks has not begun; only the log knows whether a move has finished
			continue
		}
		r := t.reconciliation(v)
		unreconciled := r.due && r.MovedFrom == "" && v.rec.Stores[0].URL == ClusterStore
		if t.repairDisk(&set) == on && (unreconciled || t.somePartNeedsGateway(id, l.rec.Epoch == 0 && !r.due) || t.originNeedsGateway(id)) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

func (t *tables) somePartNeedsGateway(volumeID string, neverOpened bool) bool {
	return slices.ContainsFunc(t.setsOf(volumeID), func(rec *schema.CopySetRecord) bool {
		set := rec.InGeneration(t.generation)
		return t.needsGateway(&set, neverOpened) || t.volumes[volumeID] != nil && t.copiesDiffer(volumeID, &set)
	})
}

// originNeedsGateway is needsGateway for the deleted origins that this clone is responsible for.
// Older agents can repair a deleted volume only by serving its clone.
func (t *tables) originNeedsGateway(id string) bool {
	for seen := map[string]bool{id: true}; ; {
		o := t.originOf(id)
		if o == nil || seen[o.VolumeID] {
			return false
		}
		seen[o.VolumeID] = true
		retired, rec := t.retired[o.VolumeID], t.sets[o.VolumeID]
		if retired != nil && rec != nil && len(retired.Clones) > 0 && slices.Min(retired.Clones) == id && rec.ClientLevel() == 0 {
			if set := rec.InGeneration(t.generation); t.needsGateway(&set, false) {
				return true
			}
		}
		id = o.VolumeID
	}
}

// repairDisk returns the disk whose daemon repairs a copy set: the first by name that has an available
// complete copy, or any available copy if no copy is known to be complete. Draining daemons come
// last. A daemon of an older release may be unable to.
func (t *tables) repairDisk(set *schema.CopySetRecord) string {
	complete, best, draining := set.CompleteCopies(), "", true
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on := t.copyState(c)
		if state != CopyOK && state != CopyDraining || complete > 0 && !c.Complete || t.disks[on].rec.ClientLevel < set.ClientLevel() {
			continue
		}
		late := state == CopyDraining
		if best == "" || draining && !late || draining == late && on < best {
			best, draining = on, late
		}
	}
	return best
}

// needsGateway reports whether a gateway could bring the volume closer to its number of complete, available
// copies. A volume that was never opened has no objects, so its copies are complete.
func (t *tables) needsGateway(set *schema.CopySetRecord, neverOpened bool) bool {
	good, wanted, a := map[string]bool{}, false, t.account(set)
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on := t.stateIn(set, &a, i)
		switch {
		case state == CopyOK && t.isRepairable(set, c), state == CopyFailed && t.failingFor(on) == 0: // the disk is available, but has lost the copy
			return true
		case state == CopyOK && (c.Complete || neverOpened):
			good[daemonOfDisk(on)] = true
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
	_, err := t.place(set, 1, placementHints{})
	return err == nil
}

// isOverdue reports whether the copies on an unavailable disk must be rebuilt elsewhere. The grace
// time and safety limit for replicas of logs apply.
func (t *tables) isOverdue(on string) bool {
	limits := t.planner.Limits
	return !t.planner.Paused && t.liveness.Brake(plannerLimits(&limits, 0)) == "" && t.failingFor(on) >= time.Duration(limits.GraceSeconds)*time.Second
}
