package store

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// diskBins returns the store disks that are balanced, as they will be when all moves and rebuilds have ended.
func (t *tables) diskBins() (bins []balance.Bin) {
	busy, change := t.rebuildingDisks(), map[string]int64{}
	for copyID, o := range t.copyMoves {
		set := t.setOf(o.VolumeID, copyID)
		if set == nil || set.Find(copyID) == nil {
			continue
		}
		holders := t.holdersOf(set)
		change[o.DaemonID] -= t.reported(set.Find(copyID)).Bytes
		if !slices.Contains(holders, o.To) {
			change[o.To] += t.largest(set)
		}
		for _, id := range append(holders, o.To) {
			busy[id] = true
		}
	}
	for id, row := range t.disks {
		d, disk := t.daemons[daemonOfDisk(id)], &row.rec.Disk
		if !t.offers(id) || d.rec == nil || d.rec.Draining || row.rec.Draining || t.diskInMaintenance(id) || disk.Error != "" || disk.ZeroWeight || capacityOf(disk) == 0 {
			continue
		}
		used := row.stored + row.incoming + change[id]
		for copyID := range t.unneeded[daemonOfDisk(id)] {
			if c := row.copies[copyID]; c != nil {
				used -= c.Bytes
			}
		}
		bins = append(bins, balance.Bin{
			ID: id, Used: used, Capacity: capacityOf(disk), Weight: cmp.Or(disk.Weight, 1), Busy: busy[id] || len(row.rec.Leaving) > 0,
		})
	}
	return bins
}

// rebuildingDisks returns the disks that a rebuild reads or writes.
func (t *tables) rebuildingDisks() map[string]bool {
	busy := map[string]bool{}
	for diskID, ids := range t.rebuilding {
		for id := range ids {
			set := t.sets[id]
			rebuilt := slices.ContainsFunc(set.Copies, func(c schema.CopyRecord) bool { return c.DiskID == diskID && !c.Complete })
			if rebuilt && set.CompleteCopies() > 0 && t.offers(t.diskOwners[diskID]) {
				for _, holder := range t.holdersOf(set) {
					busy[holder] = true
				}
			}
		}
	}
	return busy
}

// holdersOf returns the name of the disk of each copy.
func (t *tables) holdersOf(set *schema.CopySetRecord) []string {
	ids := make([]string, len(set.Copies))
	for i := range set.Copies {
		ids[i] = cmp.Or(t.diskOwners[set.Copies[i].DiskID], set.Copies[i].DaemonID)
	}
	return ids
}

// wideningCost makes the scatter width count more than any affinity.
const wideningCost = 16

// movableCopies returns the copies that the balancer may take from a daemon's disk. A copy whose move has failed or was
// cancelled stays as long as that task is listed.
func (t *tables) movableCopies(on string) (items []balance.Item) {
	row, unreachable, inDomain := t.disks[on], t.unreachableDisks(), t.allowsSuccessorInDomain()
	for _, c := range row.rec.Copies {
		set, l := t.setOf(c.VolumeID, c.CopyID), t.logOfVolume(c.VolumeID)
		if set == nil || set.Find(c.CopyID) == nil || t.tasks[copyMoveID(c.CopyID)] != nil || t.whyImmovable(c.VolumeID, set) != "" || l != nil && !l.isUndisturbedByMove() {
			continue
		}
		r := t.requestExcluding(set, 1, t.optionalHints(c.VolumeID, set, unreachable))
		holders := r.Beside
		if inDomain { // as displacing does, but only once for all targets
			r.Beside = without(holders, []string{on})
		}
		items = append(items, balance.Item{
			ID: c.CopyID, Owner: c.VolumeID, Bytes: c.Bytes, Partners: holders,
			Cost: func(to string) (int, bool) {
				request := r
				if !inDomain {
					request = t.displacing(r, on, to)
				}
				if !t.takesMovedCopy(to, request) || daemonOfDisk(on) == daemonOfDisk(to) && l.hasOlderWriter() {
					return 0, false
				}
				return wideningCost*t.widening(set, c.CopyID, to) + t.affinity(l, on) - t.affinity(l, to), true
			},
		})
	}
	return items
}

// takesMovedCopy reports whether a disk can take a copy that does not have to move.
func (t *tables) takesMovedCopy(on string, r placement.Request) bool {
	return t.notFullIndex.Check(r, on) == nil && t.disks[on].rec.SlowRate == 0
}

// logOfVolume returns nil for a deleted volume.
func (t *tables) logOfVolume(id string) *logRow {
	if v := t.volumes[id]; v != nil && v.rec != nil {
		return t.logs[v.rec.LogID]
	}
	return nil
}

// affinity rates a daemon's disk for the volume of a log, which may be nil. The gateway reads a copy on its own host
// without the network, and sends no data to a host that has a replica of the log.
func (t *tables) affinity(l *logRow, on string) (n int) {
	if l == nil {
		return 0
	}
	if l.writer != nil && l.writer.rec.Host == t.hostOf(on) {
		n += 4
	}
	if l.rec.Member(daemonOfDisk(on)) != nil {
		n++
	}
	return n
}
