package store

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/scatter"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// diskTables holds the view's store disks and the copies of volumes on them.
type diskTables struct {
	disks        map[string]*diskRow                // by name; see diskName
	reports      map[string]storedReport            // the records from which these are made
	disksOf      map[string][]string                // the names of each daemon's disks, in the order of their numbers
	diskOwners   map[string]string                  // the name of each disk, by disk ID
	sets         map[string]*schema.CopySetRecord   // of each part, by setID
	parts        map[string][]schema.PartRecord     // the further parts, by volume ID
	older        map[string]bool                    // the names of the disks whose agents know no parts
	withDisks    []string                           // the keys of disksOf, sorted
	complaints   map[string]bool                    // the disks whose reports name unreachable disks
	scatter      scatter.Graph                      // by disk ID
	onDisk       map[string]map[string]bool         // the IDs of the sets that have a copy on a disk, by disk ID
	unneeded     map[string]map[string]unneededCopy // by daemon ID and copy ID
	auditRound   int64                              // the highest round that any record has had
	arrivals     map[string]uint64                  // by disk ID: how often a set was added to onDisk
	rebuilding   map[string]map[string]bool         // like onDisk, for the copies that the disk has not yet reported as complete
	copyMoves    map[string]*schema.TaskRecord      // the running moves, by copy ID
	departures   map[string][]departure             // by set ID
	diskIndex    *placement.Index                   // the disks, with the room that rebuilds and moves may take
	notFullIndex *placement.Index                   // the same, with the space up to the nearly-full threshold

	fullPercent int           // see Options
	random      func() uint64 // the seeds of placements
}

// unneededCopy is a copy that its daemon has to remove.
type unneededCopy struct {
	since  int64  // a revision
	diskID string // "" in the records of servers older than 0.9.0
}

type diskRow struct {
	rec    *schema.DiskRecord
	mod    int64
	copies map[string]*StoredCopy // by ID

	stored    int64            // the bytes of these copies
	incoming  int64            // see tables.incoming
	placeable placement.Daemon // as in diskIndex
	failingAt time.Time        // when this server first saw that it takes no writes; zero while it does
}

func newDiskTables() diskTables {
	return diskTables{
		complaints: make(map[string]bool), random: rand.Uint64, departures: make(map[string][]departure),
		parts: make(map[string][]schema.PartRecord), older: make(map[string]bool), scatter: scatter.Graph{}, disksOf: make(map[string][]string),
		disks: make(map[string]*diskRow), diskOwners: make(map[string]string), sets: make(map[string]*schema.CopySetRecord),
		onDisk: make(map[string]map[string]bool), unneeded: make(map[string]map[string]unneededCopy), diskIndex: placement.NewIndex(),
		rebuilding: make(map[string]map[string]bool), notFullIndex: placement.NewIndex(), copyMoves: make(map[string]*schema.TaskRecord),
		reports: make(map[string]storedReport), arrivals: make(map[string]uint64),
	}
}

func (t *tables) setDisk(name string, rec *schema.DiskRecord, mod int64) {
	if old := t.disks[name]; old != nil && old.rec.DiskID != rec.DiskID {
		t.removeDisk(name)
	}
	daemonID := daemonOfDisk(name)
	if t.probedChanged(daemonID); t.disks[name] == nil {
		t.disksOf[daemonID] = append(t.disksOf[daemonID], name)
		slices.SortFunc(t.disksOf[daemonID], func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	}
	if i, known := slices.BinarySearch(t.withDisks, daemonID); !known {
		t.withDisks = slices.Insert(t.withDisks, i, daemonID)
	}
	if delete(t.complaints, name); len(rec.Unreachable) > 0 {
		t.complaints[name] = true
	}
	row := &diskRow{rec: rec, mod: mod, copies: make(map[string]*StoredCopy, len(rec.Copies))}
	for i := range rec.Copies {
		row.copies[rec.Copies[i].CopyID] = &rec.Copies[i]
		row.stored += rec.Copies[i].Bytes
	}
	if old := t.disks[name]; old != nil {
		row.failingAt = old.failingAt
	}
	t.disks[name], t.auditRound = row, max(t.auditRound, rec.AuditRound)
	if delete(t.older, name); rec.ClientLevel < schema.SpreadLevel {
		t.older[name] = true
	}
	if other := t.disks[t.diskOwners[rec.DiskID]]; other == nil || other.mod < mod { // the disk may have been moved to this daemon
		t.diskOwners[rec.DiskID] = name
	}
	t.refresh(daemonID)
}

func (t *tables) removeDisk(name string) {
	row := t.disks[name]
	if row == nil {
		return
	}
	daemonID := daemonOfDisk(name)
	if t.disksOf[daemonID] = without(t.disksOf[daemonID], []string{name}); len(t.disksOf[daemonID]) == 0 {
		delete(t.disksOf, daemonID)
		t.withDisks = without(t.withDisks, []string{daemonID})
	}
	delete(t.complaints, name)
	delete(t.disks, name)
	t.placeDisk(name)
	delete(t.older, name)
	if t.diskOwners[row.rec.DiskID] == name {
		delete(t.diskOwners, row.rec.DiskID)
		for id, other := range t.disks {
			if other.rec.DiskID == row.rec.DiskID {
				t.diskOwners[row.rec.DiskID] = id
			}
		}
	}
	t.refresh(daemonID)
}

// setUnneeded adds a copy that is no longer needed. key is its key without the table.
func (t *tables) setUnneeded(key, diskID string, mod int64) {
	daemonID, copyID, _ := strings.Cut(key, "/")
	if t.unneeded[daemonID] == nil {
		t.unneeded[daemonID] = make(map[string]unneededCopy)
	}
	t.unneeded[daemonID][copyID] = unneededCopy{mod, diskID}
	t.daemonChanged(daemonID)
}

func (t *tables) removeUnneeded(key string) {
	daemonID, copyID, _ := strings.Cut(key, "/")
	if delete(t.unneeded[daemonID], copyID); len(t.unneeded[daemonID]) == 0 {
		delete(t.unneeded, daemonID)
	}
}

// offers reports whether the daemon's current process offers the registered disk.
func (t *tables) offers(name string) bool {
	d, row := t.daemons[daemonOfDisk(name)], t.disks[name]
	return d != nil && row != nil && row.isOfferedBy(d)
}

func (r *diskRow) isOfferedBy(d *daemonRow) bool {
	return d.live != nil && r.rec.Incarnation == d.live.rec.Incarnation
}

// disk returns the public form of a daemon's disk, or nil.
func (t *tables) disk(name string) *DaemonDisk {
	row := t.disks[name]
	if row == nil {
		return nil
	}
	out := DaemonDisk{Disk: row.rec.Disk, Copies: len(row.rec.Copies), Offered: t.offers(name), Unreachable: t.unreachableText(name), Unlisted: t.unlisted(name), ReportedAt: row.rec.ReportedAt}
	if out.Draining = row.rec.Draining; t.hasSeveralDisks(daemonOfDisk(name)) {
		_, out.Number = SplitDiskName(name)
	}
	out.NearlyFull, out.Leaving = t.isNearlyFull(&row.rec.Disk), len(row.rec.Leaving)
	for _, c := range row.rec.Copies {
		out.Damaged += c.Damaged
	}
	if t.diskOwners[row.rec.DiskID] == name {
		out.Volumes = len(t.volumeIDsOn(row.rec.DiskID))
	}
	if d := t.daemons[daemonOfDisk(name)]; d != nil && d.live != nil && out.Error == "" && !out.Offered {
		out.Error = notOffered
	}
	return &out
}

// daemonDisks returns a daemon's only disk, or the sum of its disks and each of them.
func (t *tables) daemonDisks(daemonID string) (sum *DaemonDisk, each []DaemonDisk) {
	if !t.hasSeveralDisks(daemonID) {
		return t.disk(daemonID), nil
	}
	for _, name := range t.disksOf[daemonID] {
		each = append(each, *t.disk(name))
	}
	first := max(0, slices.IndexFunc(each, func(d DaemonDisk) bool { return d.Error == "" }))
	sum = new(each[first])
	sum.Number, sum.Volumes = 0, len(t.volumeIDsOfDaemon(daemonID))
	for i := range each {
		if d := &each[i]; i != first {
			sum.Copies, sum.Damaged, sum.Unlisted, sum.Draining = sum.Copies+d.Copies, sum.Damaged+d.Damaged, slices.Concat(sum.Unlisted, d.Unlisted), sum.Draining && d.Draining
			if d.Error == "" {
				sum.SizeBytes, sum.UsedBytes, sum.FreeBytes = sum.SizeBytes+d.SizeBytes, sum.UsedBytes+d.UsedBytes, sum.FreeBytes+d.FreeBytes
			}
		}
	}
	return sum, each
}

// volumeIDsOfDaemon returns the volumes with a registered copy on any disk of a daemon, sorted.
func (t *tables) volumeIDsOfDaemon(daemonID string) (ids []string) {
	for _, name := range t.disksOf[daemonID] {
		if diskID := t.disks[name].rec.DiskID; t.diskOwners[diskID] == name {
			ids = append(ids, t.volumeIDsOn(diskID)...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// notOffered is the error of a disk that a daemon's earlier process has offered.
const notOffered = "the daemon has not offered the disk since it was started again: start it with --store-dir, or run `graven store forget`"

// otherHolder returns another daemon that is up and offers the disk, or "".
func (v *View) otherHolder(diskID, daemonID string) string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if name := v.t.diskOwners[diskID]; daemonOfDisk(name) != daemonID && v.t.offers(name) {
		return daemonOfDisk(name)
	}
	return ""
}

// failingFor returns for how long this server has seen that a disk takes no writes, or zero if it
// does. The times in the records come from wall clocks, so they don't count.
func (t *tables) failingFor(name string) time.Duration {
	if row := t.disks[name]; row != nil && !row.failingAt.IsZero() {
		return max(1, time.Since(row.failingAt))
	}
	return 0
}

// inheritFailures keeps these times when the view is rebuilt.
func (t *tables) inheritFailures(old *tables) {
	for name, row := range t.disks {
		if o := old.disks[name]; o != nil && o.rec.DiskID == row.rec.DiskID && !o.failingAt.IsZero() && !row.failingAt.IsZero() {
			row.failingAt = o.failingAt
		}
	}
}
