package copies

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

const (
	// LeastPartRoom is the space that a new part needs on each of its disks, beyond the reserve.
	LeastPartRoom = 16 << 20
	// nearBonus is how much fuller a disk on the gateway's host may be, and still get a new part. More would start the balancer.
	nearBonus = 0.03
	// widthPenalty is how much emptier a disk must be, for each partner beyond the target scatter width, to be chosen anyway.
	widthPenalty = 0.02
	// crowdingPenalty spreads a disk's parts over its partners, which are the sources of its rebuild.
	crowdingPenalty = 0.1
	// maintenancePenalty exceeds every other cost, so a daemon in maintenance gets a part only if no other can.
	maintenancePenalty = 1e6
	// sampledDisks is how many disks a placement compares in a larger cluster.
	sampledDisks = 1024
)

// PlacePart returns the copies for a new part, or says why the volume gets none.
func (t *Table) PlacePart(
	volumeID string, rec *schema.CopySetRecord, part string, fullDisks []string,
) ([]schema.CopyRecord, error) {
	set := rec.Part(part)
	switch {
	case len(rec.PartIDs()) >= partid.MaxParts:
		return nil, fmt.Errorf("the volume has the maximum number of parts, %d", partid.MaxParts)
	case len(t.Disks) <= set.Wanted():
		return nil, errors.New("each disk has a copy of the volume")
	}
	var w PlacementHints
	for _, id := range fullDisks {
		w.Exclude = append(w.Exclude, t.diskOwners[id])
	}
	r, bias := t.placementRequest(set, 1, w), t.partBias(volumeID)
	r.ReplicaBytes = LeastPartRoom
	if ids := t.ChooseDisks(t.NotFullIndex, r, set.Wanted(), nil, set.Wanted(), bias); ids != nil {
		return t.NewCopies(part, ids), nil
	}
	full, forJob := w.Exclude, t.isFilledByJob(volumeID)
	for id, row := range t.Disks { // a part for the guest's writes may take the room that background work leaves
		d := &row.Rec.Disk
		if guestsRoom(d) < LeastPartRoom ||
			forJob && d.FreeBytes-headroom.ForGuests(capacityOf(d), t.maxFillPercent()) < LeastPartRoom {
			full = append(full, id)
		}
	}
	r.ReplicaBytes, r.Exclude = 0, append(r.Exclude, full...)
	least := set.Wanted()
	if !t.hasOpenPart(volumeID, full) {
		least = max(1, set.MinCopies)
	}
	for n := set.Wanted(); n >= least; n-- {
		if ids := t.ChooseDisks(t.diskIndex, r, set.Wanted(), nil, n, bias); ids != nil &&
			t.domainsWithAbsent(set, ids) >= set.Wanted() {
			return t.NewCopies(part, ids), nil
		}
	}
	return nil, fmt.Errorf("fewer than %d failure domains have a disk with room", set.Wanted())
}

// isFilledByJob reports whether an import, or the job of a flatten, a move or an expansion, writes a volume that no
// gateway serves.
func (t *Table) isFilledByJob(volumeID string) bool {
	if l := t.VolumeLog(volumeID); l == nil || l.Writer == nil || view.IsGateway(l.Writer.Rec) {
		return false
	}
	v, q := t.Volumes[volumeID], t.neighbors.QueueOf(volumeID)
	expands := v.Rec.Compress != nil && !*v.Rec.Compress
	return v.UnfinishedImport() != nil ||
		q != nil && slices.ContainsFunc(q.Jobs, func(j schema.QueuedJobRecord) bool {
			return j.Kind == view.KindFlatten || j.Kind == "move" || (j.Kind == view.KindCompact && expands)
		})
}

// hasOpenPart reports whether a volume can still store objects in one of its parts.
func (t *Table) hasOpenPart(volumeID string, full []string) bool {
	return slices.ContainsFunc(t.SetsOf(volumeID), func(set *schema.CopySetRecord) bool {
		readable := t.account(set).Readable
		for i, on := range t.HoldersOf(set) {
			if readable.Has(i) && slices.Contains(full, on) {
				return false
			}
		}
		return readable.Len() >= max(1, set.MinCopies)
	})
}

// domainsWithAbsent counts the failure domains of the chosen disks and of the unavailable disks, up to the wanted
// number. A new part may lack copies because of an outage, like the other parts, but not because disks are full.
func (t *Table) domainsWithAbsent(set *schema.CopySetRecord, chosen []string) int {
	all, rules := slices.Clone(chosen), rulesOf(set)
	for id, row := range t.Disks {
		if len(all) >= set.Wanted() {
			break
		}
		shares := func(other string) bool {
			return placement.Share(&row.Placeable, &t.Disks[other].Placeable, rules.FailureDomain)
		}
		if t.FailingFor(id) > 0 && placement.MissingLabel(&row.Placeable, rules.FailureDomain, rules.Labels) == "" &&
			!slices.ContainsFunc(all, shares) {
			all = append(all, id)
		}
	}
	return len(all)
}

// partBias returns what is added to the fill of disks when a volume gets a new part: the volume's other parts will grow to
// their target size, and the gateway reads its own host's disks fastest.
func (t *Table) partBias(volumeID string) map[string]float64 {
	bias := map[string]float64{}
	for _, set := range t.SetsOf(volumeID) {
		smallest := view.MaxBytes
		for _, id := range t.HoldersOf(set) {
			if row := t.Disks[id]; row != nil {
				smallest = min(smallest, row.Rec.SizeBytes)
			}
		}
		for i, id := range t.HoldersOf(set) {
			if row := t.Disks[id]; row != nil {
				bias[id] += float64(max(0, partid.TargetBytes(0, smallest)-t.reported(&set.Copies[i]).Bytes)) / row.share()
			}
		}
	}
	if l := t.LogOfVolume(volumeID); l != nil && l.Writer != nil {
		for id := range t.Disks {
			if t.HostOf(id) == l.Writer.Rec.Host {
				bias[id] -= nearBonus
			}
		}
	}
	return bias
}

// ChooseDisks returns n disks for a part that wants this number of copies, or
// nil. Each is the emptiest disk that keeps the
// scatter width. partners are the disk IDs of the part's copies that stay.
func (t *Table) ChooseDisks(
	index *placement.Index, r placement.Request, wanted int, partners []string, n int, bias map[string]float64,
) (ids []string) {
	r.Replicas, r.Beside, partners = 1, slices.Clone(r.Beside), slices.Clone(partners)
	for range n {
		best, least := "", math.Inf(1)
		consider := func(id string, row *DiskRow) {
			copies := len(t.OnDisk[row.Rec.DiskID]) // also empty copies must make a disk less attractive
			cost := float64(max(row.Rec.UsedBytes+row.incoming, int64(copies)*LeastPartRoom))/row.share() + bias[id]
			if row.Placeable.Avoided {
				cost += maintenancePenalty
			}
			if cost <= least {
				cost += widthPenalty * float64(t.Scatter.Excess(wanted, partners, row.Rec.DiskID))
				cost += crowdingPenalty * t.Scatter.Crowding(wanted, partners, row.Rec.DiskID)
			}
			if (cost < least || cost == least && id < best) && copies < MaxStoredCopies && index.Check(r, id) == nil {
				best, least = id, cost
			}
		}
		for _, id := range slices.AppendSeq(t.partnersOf(wanted, partners), maps.Keys(bias)) {
			consider(id, t.Disks[id])
		}
		seen := 0
		for id, row := range t.Disks { // in random order
			if seen++; seen > sampledDisks && best != "" {
				break
			}
			consider(id, row)
		}
		if best == "" {
			return nil
		}
		ids, r.Beside, partners = append(ids, best), append(r.Beside, best), append(partners, t.Disks[best].Rec.DiskID)
	}
	return ids
}

// partnersOf returns the disks that share parts with any of these disk IDs.
func (t *Table) partnersOf(wanted int, diskIDs []string) (names []string) {
	for _, id := range diskIDs {
		for other := range t.Scatter.Partners(wanted, id) {
			if name := t.diskOwners[other]; name != "" {
				names = append(names, name)
			}
		}
	}
	return names
}

// narrow replaces the chosen disks that would exceed the target scatter width, if other disks are not nearly full.
func (t *Table) narrow(set *schema.CopySetRecord, chosen []string, w PlacementHints) []string {
	var partners []string
	a := t.account(set)
	for i := range set.Copies {
		c := &set.Copies[i]
		if t.CopyMoves[c.CopyID] != nil || t.isLeaving(c) { // the task, or the rule for optional moves, has chosen
			return chosen
		}
		if state, _ := t.stateIn(set, &a, i); state == CopyOK {
			partners = append(partners, c.DiskID)
		}
	}
	for i, id := range chosen {
		if t.Scatter.Excess(set.Wanted(), partners, t.Disks[id].Rec.DiskID) > 0 {
			r := t.placementRequest(set, 1, w)
			r.Beside = append(r.Beside, chosen[:i]...)
			copy(chosen[i:], t.ChooseDisks(t.NotFullIndex, r, set.Wanted(), partners, len(chosen)-i, nil))
			break
		}
		partners = append(partners, t.Disks[id].Rec.DiskID)
	}
	return chosen
}

// widening returns by how much the move of a copy to a disk would exceed the target scatter width.
func (t *Table) widening(set *schema.CopySetRecord, copyID, to string) int {
	staying := slices.DeleteFunc(slices.Clone(set.Copies), func(c schema.CopyRecord) bool { return c.CopyID == copyID })
	return t.Scatter.Excess(set.Wanted(), diskIDsOf(staying), t.Disks[to].Rec.DiskID)
}

// NewCopies returns the records of a part's new copies on some disks.
func (t *Table) NewCopies(part string, disks []string) (added []schema.CopyRecord) {
	for _, id := range disks {
		added = append(added, schema.CopyRecord{
			CopyID: partid.NewCopy(part), DaemonID: DaemonOfDisk(id), DiskID: t.Disks[id].Rec.DiskID,
		})
	}
	return added
}
