package copies

import (
	"cmp"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// DefaultFullPercent is the default of [Options.FullPercent].
const DefaultFullPercent = 80

// diskReserve returns the number of bytes that gateways leave free on the disk for garbage
// collection.
func diskReserve(d *schema.Disk) int64 { return headroom.Of(d.SizeBytes) }

// capacityOf returns the room that copies have on a disk. Other files on its file system count neither as used nor
// as free. Every fill is a share of this capacity.
func capacityOf(d *schema.Disk) int64 { return d.UsedBytes + d.FreeBytes }

// guestsRoom returns how many more bytes guests can write to a disk.
func guestsRoom(d *schema.Disk) int64 { return d.FreeBytes - diskReserve(d) }

// fullPercent returns the fill above which a disk is nearly full.
func (t *Table) fullPercent() int { return cmp.Or(t.FullPercent, DefaultFullPercent) }

// maxFillPercent returns the fill at which background work stops; see [headroom.ForGuests].
func (t *Table) maxFillPercent() int {
	return cmp.Or(t.Planner.Limits.MaxFillPercent, headroom.DefaultMaxFill)
}

// fullThreshold is the free space below which a disk is nearly full. On a small disk, writes fail
// before the percentage is reached.
func (t *Table) fullThreshold(d *schema.Disk) int64 {
	return max(capacityOf(d)*int64(100-t.fullPercent())/100, diskReserve(d)*3/2)
}

// IsNearlyFull reports whether a disk has passed the threshold at which copies leave it.
func (t *Table) IsNearlyFull(d *schema.Disk) bool { return d.FreeBytes < t.fullThreshold(d) }

// placeDisk updates the placement indexes of the disks after a change of a daemon, of its disk, or
// of the copies that are being rebuilt there.
func (t *Table) placeDisk(on string) {
	d, row := t.Daemons[DaemonOfDisk(on)], t.Disks[on]
	if d == nil || d.Rec == nil || row == nil {
		t.diskIndex.Delete(on)
		t.NotFullIndex.Delete(on)
		return
	}
	if row.isOfferedBy(d) && row.Rec.Error == "" {
		row.FailingAt = time.Time{}
	} else if row.FailingAt.IsZero() {
		row.FailingAt = time.Now()
	}
	disk := placement.Daemon{
		ID: on, Owner: DaemonOfDisk(on), Labels: d.Rec.Labels, Media: mediaDurable,
		CapacityBytes: max(1, capacityOf(&row.Rec.Disk)),
		Up:            t.Offers(on) && d.Reachable(), Unreachable: d.Live != nil && !d.Reachable(),
		Draining: d.Rec.Draining ||
			row.Rec.Draining, ReadOnly: row.Rec.Error != "",
		Avoided: t.diskInMaintenance(on),
	}
	if row.Rec.Volatile {
		disk.Media = placement.MediaVolatile
	}
	row.incoming = t.incoming(row)
	disk.Degraded = row.Rec.ZeroWeight
	free, forGuests := row.Rec.FreeBytes-row.incoming,
		max(diskReserve(&row.Rec.Disk), headroom.ForGuests(disk.CapacityBytes, t.maxFillPercent()))
	// an empty copy fits as long as anything is free
	row.Placeable = row.withRoom(disk, max(min(1, row.Rec.FreeBytes), free-forGuests))
	t.diskIndex.Put(row.Placeable)
	t.NotFullIndex.Put(row.withRoom(disk, max(0, free-max(forGuests, t.fullThreshold(&row.Rec.Disk)))))
}

// withRoom returns the disk for an index that may hand out this room. The bias makes the index compare the disk's
// true fill, divided by its weight.
func (r *DiskRow) withRoom(d placement.Daemon, room int64) placement.Daemon {
	d.FreeBytes, d.FillBias = room,
		float64(r.Rec.UsedBytes+r.incoming)/r.share()-(1-float64(room)/float64(d.CapacityBytes))
	return d
}

// share returns the disk's capacity, scaled by its weight.
func (r *DiskRow) share() float64 {
	return float64(max(1, capacityOf(&r.Rec.Disk))) * cmp.Or(r.Rec.Weight, 1)
}

// ruleZeroWeight is the rule, in the placement indexes, that excludes disks with the weight 0.
const ruleZeroWeight = placement.RuleDegraded

// mediaDurable is the media type, in the placement indexes, of disks that survive a reboot.
const mediaDurable = "disk"

// incoming returns how many bytes rebuilds will add to a disk beyond its last report.
func (t *Table) incoming(row *DiskRow) (sum int64) {
	arriving := t.rebuilding[row.Rec.DiskID]
	for id := range arriving {
		set := t.Sets[id]
		for i := range set.Copies {
			switch c := &set.Copies[i]; {
			case c.DiskID != row.Rec.DiskID:
			case c.Complete && row.mod > c.SetRevision:
				delete(arriving, id)
			default:
				sum += t.largest(set) - t.reported(c).Bytes
			}
		}
	}
	return sum
}

// largest returns how many bytes the largest copy of a volume takes.
func (t *Table) largest(set *schema.CopySetRecord) (most int64) {
	for i := range set.Copies {
		most = max(most, t.reported(&set.Copies[i]).Bytes)
	}
	return most
}
