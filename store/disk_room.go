package store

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
func diskReserve(d *Disk) int64 { return headroom.Of(d.SizeBytes) }

// capacityOf returns the room that copies have on a disk. Other files on its file system count neither as used nor
// as free. Every fill is a share of this capacity.
func capacityOf(d *Disk) int64 { return d.UsedBytes + d.FreeBytes }

// guestsRoom returns how many more bytes guests can write to a disk.
func guestsRoom(d *Disk) int64 { return d.FreeBytes - diskReserve(d) }

// maxFillPercent returns the fill at which background work stops; see [headroom.ForGuests].
func (t *tables) maxFillPercent() int {
	return cmp.Or(t.planner.Limits.MaxFillPercent, headroom.DefaultMaxFill)
}

// fullThreshold is the free space below which a disk is nearly full. On a small disk, writes fail
// before the percentage is reached.
func (t *tables) fullThreshold(d *Disk) int64 {
	return max(capacityOf(d)*int64(100-cmp.Or(t.fullPercent, DefaultFullPercent))/100, diskReserve(d)*3/2)
}

func (t *tables) isNearlyFull(d *Disk) bool { return d.FreeBytes < t.fullThreshold(d) }

// placeDisk updates the placement indexes of the disks after a change of a daemon, of its disk, or
// of the copies that are being rebuilt there.
func (t *tables) placeDisk(on string) {
	d, row := t.daemons[daemonOfDisk(on)], t.disks[on]
	if d == nil || d.rec == nil || row == nil {
		t.diskIndex.Delete(on)
		t.notFullIndex.Delete(on)
		return
	}
	if row.isOfferedBy(d) && row.rec.Error == "" {
		row.failingAt = time.Time{}
	} else if row.failingAt.IsZero() {
		row.failingAt = time.Now()
	}
	disk := placement.Daemon{
		ID: on, Owner: daemonOfDisk(on), Labels: d.rec.Labels, Media: mediaDurable, CapacityBytes: max(1, capacityOf(&row.rec.Disk)),
		Up: t.offers(on) && d.reachable(), Unreachable: d.live != nil && !d.reachable(), Draining: d.rec.Draining || row.rec.Draining, ReadOnly: row.rec.Error != "",
		Avoided: t.diskInMaintenance(on),
	}
	if row.rec.Volatile {
		disk.Media = placement.MediaVolatile
	}
	row.incoming = t.incoming(row)
	disk.Degraded = row.rec.ZeroWeight
	free, forGuests := row.rec.FreeBytes-row.incoming, max(diskReserve(&row.rec.Disk), headroom.ForGuests(disk.CapacityBytes, t.maxFillPercent()))
	row.placeable = row.withRoom(disk, max(min(1, row.rec.FreeBytes), free-forGuests)) // an empty copy fits as long as anything is free
	t.diskIndex.Put(row.placeable)
	t.notFullIndex.Put(row.withRoom(disk, max(0, free-max(forGuests, t.fullThreshold(&row.rec.Disk)))))
}

// withRoom returns the disk for an index that may hand out this room. The bias makes the index compare the disk's
// true fill, divided by its weight.
func (r *diskRow) withRoom(d placement.Daemon, room int64) placement.Daemon {
	d.FreeBytes, d.FillBias = room, float64(r.rec.UsedBytes+r.incoming)/r.share()-(1-float64(room)/float64(d.CapacityBytes))
	return d
}

// share returns the disk's capacity, scaled by its weight.
func (r *diskRow) share() float64 {
	return float64(max(1, capacityOf(&r.rec.Disk))) * cmp.Or(r.rec.Weight, 1)
}

// ruleZeroWeight is the rule, in the placement indexes, that excludes disks with the weight 0.
const ruleZeroWeight = placement.RuleDegraded

// mediaDurable is the media type, in the placement indexes, of disks that survive a reboot.
const mediaDurable = "disk"

// incoming returns how many bytes rebuilds will add to a disk beyond its last report.
func (t *tables) incoming(row *diskRow) (sum int64) {
	arriving := t.rebuilding[row.rec.DiskID]
	for id := range arriving {
		set := t.sets[id]
		for i := range set.Copies {
			switch c := &set.Copies[i]; {
			case c.DiskID != row.rec.DiskID:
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
func (t *tables) largest(set *schema.CopySetRecord) (most int64) {
	for i := range set.Copies {
		most = max(most, t.reported(&set.Copies[i]).Bytes)
	}
	return most
}
