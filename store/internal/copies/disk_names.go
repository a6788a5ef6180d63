package copies

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// The view, the placement and the tasks know a store disk by its name: the daemon's ID for its disk 1, as in releases
// with one disk for each daemon, and otherwise DAEMON:NUMBER.

// MaxDisks is the maximum number of store disks of a daemon.
const MaxDisks = 64

// DiskName returns the name by which the table knows a daemon's disk.
func DiskName(daemonID string, number int) string {
	if number <= 1 {
		return daemonID
	}
	return daemonID + ":" + strconv.Itoa(number)
}

// SplitDiskName returns the daemon and the number of a disk that a task names.
func SplitDiskName(name string) (daemonID string, number int) {
	daemonID, text, further := strings.Cut(name, ":")
	if !further {
		return daemonID, 1
	}
	number, _ = strconv.Atoi(text) // no disk has the number 0
	return daemonID, number
}

// DaemonOfDisk returns the daemon in a disk's name.
func DaemonOfDisk(name string) string {
	daemonID, _, _ := strings.Cut(name, ":")
	return daemonID
}

// disksNamed returns the disks that a user means by DAEMON or DAEMON:NUMBER.
func (t *Table) disksNamed(text string) []string {
	if daemonID, number := SplitDiskName(text); daemonID != text && number > 0 {
		return []string{DiskName(daemonID, number)}
	}
	return t.disksOf[text]
}

// hasSeveralDisks reports whether a daemon's disks need their numbers.
func (t *Table) hasSeveralDisks(daemonID string) bool {
	all := t.disksOf[daemonID]
	return len(all) > 1 || len(all) == 1 && all[0] != daemonID
}

// leadingDisk returns the first disk that a daemon offers, or "". It stands for the daemon's address.
func (t *Table) leadingDisk(daemonID string) string {
	if i := slices.IndexFunc(t.disksOf[daemonID], t.Offers); i >= 0 {
		return t.disksOf[daemonID][i]
	}
	return ""
}

// nameFor returns the name of a reported disk. A disk keeps its name, and a new disk replaces the disk that was in its folder.
func (v *View) nameFor(r *ReportDiskRequest) (string, error) {
	v.RLock()
	defer v.RUnlock()
	t, known := v.t, v.t.disksOf[r.DaemonID]
	if len(known) == 0 || !r.Several && !t.hasSeveralDisks(r.DaemonID) {
		return r.DaemonID, nil
	}
	// A disk that has left its folder to another disk may still be registered with that folder.
	newestFirst := func(a, b string) int { return cmp.Compare(t.Disks[b].mod, t.Disks[a].mod) }
	known = slices.SortedFunc(slices.Values(known), newestFirst)
	for _, same := range []func(*schema.Disk) bool{func(d *schema.Disk) bool {
		return d.DiskID == r.DiskID
	}, func(d *schema.Disk) bool { return d.Dir == r.Dir }} {
		if i := slices.IndexFunc(known, func(name string) bool { return same(&t.Disks[name].Rec.Disk) }); i >= 0 {
			return known[i], nil
		}
	}
	for i := range MaxDisks {
		if name := DiskName(r.DaemonID, i+1); t.Disks[name] == nil {
			return name, nil
		}
	}
	return "", &refuse.DaemonError{
		DaemonID: r.DaemonID, Err: refuse.ErrConflict,
		Detail: fmt.Sprintf("it has %d store disks: remove a former disk with `graven store forget`", MaxDisks),
	}
}
