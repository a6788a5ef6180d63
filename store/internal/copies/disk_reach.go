package copies

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// probedDisks is how many disks of other daemons each daemon tests, and how many test each disk.
const probedDisks = 3

// maxUnreachable limits the number of unreachable disks in a report.
const maxUnreachable = 16

// DiskAddress is where gateways reach a daemon's disk.
type DiskAddress struct{ DaemonID, DiskID, Address string }

func checkUnreachable(ds []schema.UnreachableDisk) error {
	if len(ds) > maxUnreachable {
		return refuse.Invalid("unreachable", "must be at most %d, not %d", maxUnreachable, len(ds))
	}
	for _, d := range ds {
		if err := refuse.CheckID("unreachable.daemon_id", d.DaemonID); err != nil {
			return err
		}
		if len(d.Address) > maxDiskAddress || len(d.Error) > maxDiskError {
			return refuse.Invalid("unreachable", "must have an address of at most %d and an error of at most %d bytes",
				maxDiskAddress, maxDiskError)
		}
	}
	return nil
}

// disksToProbe returns the disks that a daemon must probe: the disks of the next daemons in ID
// order.
func (t *Table) disksToProbe(from string) (out []DiskAddress) {
	daemonID := DaemonOfDisk(from)
	if from != t.leadingDisk(daemonID) {
		return nil
	}
	for _, name := range t.nextDisks(daemonID) {
		if d := t.Disks[name].Rec; !d.Untested && d.Error == "" { // with an error, it may not answer
			out = append(out, DiskAddress{DaemonOfDisk(name), d.DiskID, d.Address})
		}
	}
	return out
}

// nextDisks returns the leading disks of the next probedDisks daemons that offer a disk.
func (t *Table) nextDisks(daemonID string) (names []string) {
	at, _ := slices.BinarySearch(t.WithDisks, daemonID)
	for i := 1; i < len(t.WithDisks) && len(names) < probedDisks; i++ {
		if name := t.leadingDisk(t.WithDisks[(at+i)%len(t.WithDisks)]); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// probedChanged marks as changed the daemons whose disks this daemon could not reach.
func (t *Table) probedChanged(daemonID string) {
	for _, name := range t.disksOf[daemonID] {
		for _, u := range t.Disks[name].Rec.Unreachable {
			t.neighbors.CopiesChanged(u.DaemonID)
		}
	}
}

// unreachableFrom returns the daemons that can't connect to a daemon's disk. all says that every
// daemon that probes the disk has failed.
func (t *Table) unreachableFrom(name string) (from []string, all bool) {
	row, daemonID := t.Disks[name], DaemonOfDisk(name)
	if row == nil {
		return nil, false
	}
	for id := range t.complaints {
		if DaemonOfDisk(id) == daemonID || t.leadingDisk(DaemonOfDisk(id)) != id {
			continue
		}
		if t.Disks[id].Rec.UnreachableDisk(daemonID, row.Rec.Address) != nil {
			from = append(from, id)
		}
	}
	slices.Sort(from)
	return from, len(from) > 0 && len(from) >= len(t.nextDisks(daemonID))
}

// unreachableDisks returns the disks that are unreachable from every daemon that probes
// them. They receive no new copies.
func (t *Table) unreachableDisks() (ids []string) {
	suspects := make(map[string]bool)
	for from := range t.complaints {
		for _, u := range t.Disks[from].Rec.Unreachable {
			for _, name := range t.disksOf[u.DaemonID] {
				suspects[name] = true
			}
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
func (t *Table) unreachableText(name string) string {
	from, _ := t.unreachableFrom(name)
	if len(from) == 0 {
		return ""
	}
	address := t.Disks[name].Rec.Address
	return fmt.Sprintf("%s can't connect to %s: %s", refuse.ListNames(from), address,
		t.Disks[from[0]].Rec.UnreachableDisk(DaemonOfDisk(name), address).Error)
}
