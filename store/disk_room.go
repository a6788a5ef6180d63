package store

import (
	"cmp"

	"github.com/gravenio/graven/internal/headroom"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// DefaultFullPercent is the default of [Options.FullPercent].
const DefaultFullPercent = 80

// diskReserve returns the number of bytes that gateways leave free on the disk for garbage
// collection.
func diskReserve(d *Disk) int64 { return headroom.Of(d.SizeBytes) }

// maxFillPercent returns the fill at which background work stops; see [headroom.ForGuests].
func (t *tables) maxFillPercent() int {
	return cmp.Or(t.planner.Limits.MaxFillPercent, headroom.DefaultMaxFill)
}

// fullThreshold is the free space below which a disk is nearly full. On a small disk, writes fail
// before the percentage is reached.
func (t *tables) fullThreshold(d *Disk) int64 {
	return max((d.UsedBytes+d.FreeBytes)*int64(100-cmp.Or(t.fullPercent, DefaultFullPercent))/100, diskReserve(d)*3/2)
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
	disk := placement.Daemon{
		ID: on, Owner: daemonOfDisk(on), Labels: d.rec.Labels, Media: mediaDurable, CapacityBytes: row.rec.SizeBytes,
		Up: t.offers(on) && d.reachable(), Unreachable: d.live != nil && !d.reachable(), Draining: d.rec.Draining || row.rec.Draining, ReadOnly: row.rec.Error != "",
	}
	if row.rec.Volatile {
		disk.Media = placement.MediaVolatile
	}
	row.incoming = t.incoming(row)
	free, fill := row.rec.FreeBytes-row.incoming, float64(row.rec.UsedBytes+row.incoming)/float64(max(1, row.rec.SizeBytes))
	disk.Degraded, disk.FillBias = row.rec.ZeroWeight, fill/cmp.Or(row.rec.Weight, 1)-fill
	disk.FreeBytes = max(min(1, row.rec.FreeBytes), free-diskReserve(&row.rec.Disk)) // an empty copy fits as long as anything is free
	row.placeable = disk
	t.diskIndex.Put(disk)
	disk.FreeBytes = max(0, free-t.fullThreshold(&row.rec.Disk))
	t.notFullIndex.Put(disk)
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
