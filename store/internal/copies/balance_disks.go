package copies

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// DiskBins returns the store disks that are balanced, as they will be when all moves and rebuilds have ended.
func (t *Table) DiskBins() (bins []balance.Bin) {
	busy, change := t.rebuildingDisks(), map[string]int64{}
	for copyID, o := range t.CopyMoves {
		set := t.setOf(o.VolumeID, copyID)
		if set == nil || set.Find(copyID) == nil {
			continue
		}
		holders := t.HoldersOf(set)
		change[o.DaemonID] -= t.reported(set.Find(copyID)).Bytes
		if !slices.Contains(holders, o.To) {
			change[o.To] += t.largest(set)
		}
		for _, id := range append(holders, o.To) {
			busy[id] = true
		}
	}
	for id, row := range t.Disks {
		d, disk := t.Daemons[DaemonOfDisk(id)], &row.Rec.Disk
		if !t.Offers(id) || d.Rec == nil || d.Rec.Draining || row.Rec.Draining || t.diskInMaintenance(id) ||
			disk.Error != "" || disk.ZeroWeight || capacityOf(disk) == 0 {
			continue
		}
		used := row.Stored + row.incoming + change[id]
		for copyID := range t.unneeded[DaemonOfDisk(id)] {
			if c := row.Copies[copyID]; c != nil {
				used -= c.Bytes
			}
		}
		bins = append(bins, balance.Bin{
			ID: id, Used: used, Capacity: capacityOf(disk), Weight: cmp.Or(disk.Weight, 1), Busy: busy[id] ||
				len(row.Rec.Leaving) > 0,
		})
	}
	return bins
}

// rebuildingDisks returns the disks that a rebuild reads or writes.
func (t *Table) rebuildingDisks() map[string]bool {
	busy := map[string]bool{}
	for diskID, ids := range t.rebuilding {
		for id := range ids {
			set := t.Sets[id]
			rebuilt := slices.ContainsFunc(set.Copies, func(c schema.CopyRecord) bool { return c.DiskID == diskID && !c.Complete })
			if rebuilt && set.CompleteCopies() > 0 && t.Offers(t.diskOwners[diskID]) {
				for _, holder := range t.HoldersOf(set) {
					busy[holder] = true
				}
			}
		}
	}
	return busy
}

// HoldersOf returns the name of the disk of each copy.
func (t *Table) HoldersOf(set *schema.CopySetRecord) []string {
	ids := make([]string, len(set.Copies))
	for i := range set.Copies {
		ids[i] = cmp.Or(t.diskOwners[set.Copies[i].DiskID], set.Copies[i].DaemonID)
	}
	return ids
}

// wideningCost makes the scatter width count more than any affinity.
const wideningCost = 16

// MovableCopies returns the copies that the balancer may take from a daemon's disk. A copy whose move has failed or was
// cancelled stays as long as that task is listed.
func (t *Table) MovableCopies(on string) (items []balance.Item) {
	row, unreachable := t.Disks[on], t.unreachableDisks()
	for _, c := range row.Rec.Copies {
		set, l := t.setOf(c.VolumeID, c.CopyID), t.LogOfVolume(c.VolumeID)
		if set == nil || set.Find(c.CopyID) == nil || t.Tasks[CopyMoveID(c.CopyID)] != nil ||
			t.whyImmovable(c.VolumeID, set) != "" || l != nil && !l.IsUndisturbedByMove() {
			continue
		}
		r := t.RequestExcluding(set, 1, t.optionalHints(c.VolumeID, set, unreachable))
		holders := r.Beside
		r.Beside = view.Without(holders, []string{on}) // as displacing does, but only once for all targets
		items = append(items, balance.Item{
			ID: c.CopyID, Owner: c.VolumeID, Bytes: c.Bytes, Partners: holders,
			Cost: func(to string) (int, bool) {
				if !t.takesMovedCopy(to, r) {
					return 0, false
				}
				return wideningCost*t.widening(set, c.CopyID, to) + t.affinity(l, on) - t.affinity(l, to), true
			},
		})
	}
	return items
}

// takesMovedCopy reports whether a disk can take a copy that does not have to move.
func (t *Table) takesMovedCopy(on string, r placement.Request) bool {
	return t.NotFullIndex.Check(r, on) == nil && t.Disks[on].Rec.SlowRate == 0
}

// LogOfVolume returns nil for a deleted volume.
func (t *Table) LogOfVolume(id string) *view.LogRow {
	if v := t.Volumes[id]; v != nil && v.Rec != nil {
		return t.Logs[v.Rec.LogID]
	}
	return nil
}

// affinity rates a daemon's disk for the volume of a log, which may be nil. The gateway reads a copy on its own host
// without the network, and sends no data to a host that has a replica of the log.
func (t *Table) affinity(l *view.LogRow, on string) (n int) {
	if l == nil {
		return 0
	}
	if l.Writer != nil && l.Writer.Rec.Host == t.HostOf(on) {
		n += 4
	}
	if l.Rec.Member(DaemonOfDisk(on)) != nil {
		n++
	}
	return n
}
