package store

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
)

// probedDisks is how many disks of other daemons each daemon tests, and how many test each disk.
const probedDisks = 3

// maxUnreachable limits the number of unreachable disks in a report.
const maxUnreachable = 16

// DiskAddress is where gateways reach a daemon's disk.
type DiskAddress struct{ DaemonID, DiskID, Address string }

// UnreachableDisk is another daemon's disk to which the reporting daemon could not connect.
type UnreachableDisk = schema.UnreachableDisk

func checkUnreachable(ds []UnreachableDisk) error {
	if len(ds) > maxUnreachable {
		return invalid("unreachable", "must be at most %d, not %d", maxUnreachable, len(ds))
	}
	for _, d := range ds {
		if err := checkID("unreachable.daemon_id", d.DaemonID); err != nil {
			return err
		}
		if len(d.Address) > maxDiskAddress || len(d.Error) > maxDiskError {
			return invalid("unreachable", "must have an address of at most %d and an error of at most %d bytes", maxDiskAddress, maxDiskError)
		}
	}
	return nil
}

// disksToProbe returns the disks that a daemon must probe: the disks of the next daemons in ID
// order.
func (t *tables) disksToProbe(daemonID string) (out []DiskAddress) {
	var ids []string
	for id := range t.disks {
		if id != daemonID && t.offers(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	next, _ := slices.BinarySearch(ids, daemonID)
	for i := range min(probedDisks, len(ids)) {
		id := ids[(next+i)%len(ids)]
		if d := t.disks[id].rec; !d.Untested && d.Error == "" { // with an error, it may not answer
			out = append(out, DiskAddress{id, d.DiskID, d.Address})
		}
	}
	return out
}

// probedChanged marks as changed the daemons whose disks this daemon could not reach.
func (t *tables) probedChanged(daemonID string) {
	if row := t.disks[daemonID]; row != nil {
		for _, u := range row.rec.Unreachable {
			t.daemonChanged(u.DaemonID)
		}
	}
}

// unreachableFrom returns the daemons that can't connect to a daemon's disk. all says that every
// daemon that probes the disk has failed.
func (t *tables) unreachableFrom(daemonID string) (from []string, all bool) {
	row, others := t.disks[daemonID], 0
	if row == nil {
		return nil, false
	}
	for id, other := range t.disks {
		if id == daemonID || !t.offers(id) {
			continue
		}
		others++
		if other.rec.UnreachableDisk(daemonID, row.rec.Address) != nil {
			from = append(from, id)
		}
	}
	slices.Sort(from)
	return from, len(from) > 0 && len(from) >= min(probedDisks, others)
}

// unreachableDisks returns the daemons whose disks are unreachable from every daemon that probes
// them. They receive no new copies.
func (t *tables) unreachableDisks() (ids []string) {
	suspects := make(map[string]bool)
	for _, row := range t.disks {
		for _, u := range row.rec.Unreachable {
			suspects[u.DaemonID] = true
		}
	}
	for id := range suspects {
		if _, all := t.unreachableFrom(id); all {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// unreachableText says which daemons can't connect to a disk, and why; "" if none is known.
func (t *tables) unreachableText(daemonID string) string {
	from, _ := t.unreachableFrom(daemonID)
	if len(from) == 0 {
		return ""
	}
	address := t.disks[daemonID].rec.Address
	return fmt.Sprintf("%s can't connect to %s: %s", listNames(from), address, t.disks[from[0]].rec.UnreachableDisk(daemonID, address).Error)
}
