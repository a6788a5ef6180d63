package store

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// tend returns the idle volumes that the daemon has to serve, because their copies need a gateway. Only one daemon has to: see tender.
func (t *tables) tend(daemonID string, after time.Duration) []string {
	row := t.disks[daemonID]
	if row == nil || !t.offers(daemonID) {
		return nil
	}
	ids := t.retiredToTend(daemonID, row.rec.DiskID)
	for id := range t.onDisk[row.rec.DiskID] {
		v := t.volumes[id]
		if v == nil || v.rec == nil || !v.rec.DeletingSince.IsZero() {
			continue
		}
		l := t.logs[v.rec.LogID]
		if l == nil || !t.recoverable(l, after) {
			continue
		}
		set := t.sets[id].InGeneration(t.life)
		if v.rec.Stores[0].URL != ClusterStore && set.CompleteCopies() == 0 { // a move to the disks has not begun; only the log says whether one has ended
			continue
		}
		if t.tender(&set) == daemonID && (t.needsGateway(&set, l.rec.Epoch == 0) || t.differ(id, &set) || t.originNeedsGateway(id)) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// originNeedsGateway says the same about a deleted volume from which this one was cloned, if no other clone is to look after that one.
// Agents of an older release can repair a deleted volume only in this way.
func (t *tables) originNeedsGateway(id string) bool {
	for seen := map[string]bool{id: true}; ; {
		o := t.originOf(id)
		if o == nil || seen[o.VolumeID] {
			return false
		}
		seen[o.VolumeID] = true
		left, rec := t.retired[o.VolumeID], t.sets[o.VolumeID]
		if left != nil && rec != nil && len(left.Clones) > 0 && slices.Min(left.Clones) == id {
			if set := rec.InGeneration(t.life); t.needsGateway(&set, false) {
				return true
			}
		}
		id = o.VolumeID
	}
}

// tender returns the first daemon, by ID, with a complete copy that can be used, or with any copy if none is known to be complete. A draining
// daemon comes last.
func (t *tables) tender(set *schema.CopySetRecord) string {
	complete, best, draining := set.CompleteCopies(), "", true
	for i := range set.Copies {
		c := &set.Copies[i]
		state, daemonID := t.copyState(c)
		if state != CopyOK && state != CopyDraining || complete > 0 && !c.Complete {
			continue
		}
		late := state == CopyDraining
		if best == "" || draining && !late || draining == late && daemonID < best {
			best, draining = daemonID, late
		}
	}
	return best
}

// needsGateway says whether a gateway could bring the volume closer to having two complete copies that can be used. One that was never
// opened has no objects, so its copies lack nothing.
func (t *tables) needsGateway(set *schema.CopySetRecord, neverOpened bool) bool {
	good, wanted := 0, false
	for i := range set.Copies {
		c := &set.Copies[i]
		state, daemonID := t.copyState(c)
		switch {
		case state == CopyOK && t.isRepairable(set, c), state == CopyFailed && t.failingFor(daemonID) == 0: // its disk works, and has lost something
			return true
		case state == CopyOK && (c.Complete || neverOpened):
			good++
		case state == CopyOK:
			return true
		case state == CopyDraining, state == CopyLost, t.isOverdue(daemonID):
			wanted = true
		}
	}
	if good >= newCopies {
		return len(set.Copies) > good // the others can be removed
	}
	if !wanted && len(set.Copies) >= newCopies {
		return false
	}
	_, err := t.place(set, 1, wishes{})
	return err == nil
}

// isOverdue says whether the copies on a disk that can't be used are to be replaced. The limits for the replicas of logs apply.
func (t *tables) isOverdue(daemonID string) bool {
	limits := t.planner.Limits
	return !t.planner.Paused && t.liveness.Brake(plannerLimits(&limits, 0)) == "" && t.failingFor(daemonID) >= time.Duration(limits.GraceSeconds)*time.Second
}
