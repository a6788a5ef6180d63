package copies

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// unneededCopy is a copy that its daemon has to remove.
type unneededCopy struct {
	since  int64  // a revision
	diskID string // a stored record may lack it
}

// DiskRow is a store disk's last report, and what follows from it.
type DiskRow struct {
	Rec    *schema.DiskRecord
	mod    int64
	Copies map[string]*schema.StoredCopy // by ID

	Stored    int64            // the bytes of these copies
	incoming  int64            // see tables.incoming
	Placeable placement.Daemon // as in diskIndex
	FailingAt time.Time        // when this server first saw that it takes no writes; zero while it does
}

// SetDisk records a disk's report.
func (t *Table) SetDisk(name string, rec *schema.DiskRecord, mod int64) {
	if old := t.Disks[name]; old != nil && old.Rec.DiskID != rec.DiskID {
		t.RemoveDisk(name)
	}
	daemonID := DaemonOfDisk(name)
	if t.probedChanged(daemonID); t.Disks[name] == nil {
		t.disksOf[daemonID] = append(t.disksOf[daemonID], name)
		slices.SortFunc(t.disksOf[daemonID], func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	}
	if i, known := slices.BinarySearch(t.WithDisks, daemonID); !known {
		t.WithDisks = slices.Insert(t.WithDisks, i, daemonID)
	}
	if delete(t.complaints, name); len(rec.Unreachable) > 0 {
		t.complaints[name] = true
	}
	row := &DiskRow{Rec: rec, mod: mod, Copies: make(map[string]*schema.StoredCopy, len(rec.Copies))}
	for i := range rec.Copies {
		row.Copies[rec.Copies[i].CopyID] = &rec.Copies[i]
		row.Stored += rec.Copies[i].Bytes
	}
	if old := t.Disks[name]; old != nil {
		row.FailingAt = old.FailingAt
	}
	t.Disks[name], t.auditRound = row, max(t.auditRound, rec.AuditRound)
	if other := t.Disks[t.diskOwners[rec.DiskID]]; other == nil || other.mod < mod {
		// the disk may have been moved to this daemon
		t.diskOwners[rec.DiskID] = name
	}
	t.neighbors.DisksChanged(daemonID)
}

// RemoveDisk forgets a disk.
func (t *Table) RemoveDisk(name string) {
	row := t.Disks[name]
	if row == nil {
		return
	}
	daemonID := DaemonOfDisk(name)
	if t.disksOf[daemonID] = view.Without(t.disksOf[daemonID], []string{name}); len(t.disksOf[daemonID]) == 0 {
		delete(t.disksOf, daemonID)
		t.WithDisks = view.Without(t.WithDisks, []string{daemonID})
	}
	delete(t.complaints, name)
	delete(t.Disks, name)
	t.placeDisk(name)
	if t.diskOwners[row.Rec.DiskID] == name {
		delete(t.diskOwners, row.Rec.DiskID)
		for id, other := range t.Disks {
			if other.Rec.DiskID == row.Rec.DiskID {
				t.diskOwners[row.Rec.DiskID] = id
			}
		}
	}
	t.neighbors.DisksChanged(daemonID)
}

// setUnneeded adds a copy that is no longer needed. key is its key without the table.
func (t *Table) setUnneeded(key, diskID string, mod int64) {
	daemonID, copyID, _ := strings.Cut(key, "/")
	if t.unneeded[daemonID] == nil {
		t.unneeded[daemonID] = make(map[string]unneededCopy)
	}
	t.unneeded[daemonID][copyID] = unneededCopy{mod, diskID}
	t.neighbors.CopiesChanged(daemonID)
}

func (t *Table) removeUnneeded(key string) {
	daemonID, copyID, _ := strings.Cut(key, "/")
	if delete(t.unneeded[daemonID], copyID); len(t.unneeded[daemonID]) == 0 {
		delete(t.unneeded, daemonID)
	}
}

// Offers reports whether the daemon's current process offers the registered disk.
func (t *Table) Offers(name string) bool {
	d, row := t.Daemons[DaemonOfDisk(name)], t.Disks[name]
	return d != nil && row != nil && row.isOfferedBy(d)
}

func (r *DiskRow) isOfferedBy(d *view.DaemonRow) bool {
	return d.Live != nil && r.Rec.Incarnation == d.Live.Rec.Incarnation
}

// disk returns the public form of a daemon's disk, or nil.
func (t *Table) disk(name string) *DaemonDisk {
	row := t.Disks[name]
	if row == nil {
		return nil
	}
	out := DaemonDisk{
		Disk: row.Rec.Disk, Copies: len(row.Rec.Copies), Offered: t.Offers(name), Unreachable: t.unreachableText(name),
		Unlisted: t.unlisted(name), ReportedAt: row.Rec.ReportedAt,
	}
	if out.Draining = row.Rec.Draining; t.hasSeveralDisks(DaemonOfDisk(name)) {
		_, out.Number = SplitDiskName(name)
	}
	out.NearlyFull = t.isCrowded(&row.Rec.Disk, row.Rec.Copies, row.Rec.ReportedAt)
	out.Leaving = len(row.Rec.Leaving)
	for _, c := range row.Rec.Copies {
		out.Damaged += c.Damaged
	}
	if t.diskOwners[row.Rec.DiskID] == name {
		out.Volumes = len(t.volumeIDsOn(row.Rec.DiskID))
	}
	if d := t.Daemons[DaemonOfDisk(name)]; d != nil && d.Live != nil && out.Error == "" && !out.Offered {
		out.Error = notOffered
	}
	return &out
}

// DaemonDisks returns a daemon's only disk, or the sum of its disks and each of them.
func (t *Table) DaemonDisks(daemonID string) (sum *DaemonDisk, each []DaemonDisk) {
	if !t.hasSeveralDisks(daemonID) {
		return t.disk(daemonID), nil
	}
	for _, name := range t.disksOf[daemonID] {
		each = append(each, *t.disk(name))
	}
	first := max(0, slices.IndexFunc(each, func(d DaemonDisk) bool { return d.Error == "" }))
	sum = new(each[first])
	sum.Number, sum.Volumes = 0, len(t.VolumeIDsOfDaemon(daemonID))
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

// VolumeIDsOfDaemon returns the volumes with a registered copy on any disk of a daemon, sorted.
func (t *Table) VolumeIDsOfDaemon(daemonID string) (ids []string) {
	for _, name := range t.disksOf[daemonID] {
		if diskID := t.Disks[name].Rec.DiskID; t.diskOwners[diskID] == name {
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
	v.RLock()
	defer v.RUnlock()
	if name := v.t.diskOwners[diskID]; DaemonOfDisk(name) != daemonID && v.t.Offers(name) {
		return DaemonOfDisk(name)
	}
	return ""
}

// FailingFor returns for how long this server has seen that a disk takes no writes, or zero if it
// does. The times in the records come from wall clocks, so they don't count.
func (t *Table) FailingFor(name string) time.Duration {
	if row := t.Disks[name]; row != nil && !row.FailingAt.IsZero() {
		return max(1, time.Since(row.FailingAt))
	}
	return 0
}

// InheritFailures keeps these times when the view is rebuilt.
func (t *Table) InheritFailures(old *Table) {
	for name, row := range t.Disks {
		if o := old.Disks[name]; o != nil && o.Rec.DiskID == row.Rec.DiskID && !o.FailingAt.IsZero() &&
			!row.FailingAt.IsZero() {
			row.FailingAt = o.FailingAt
		}
	}
}

// Neighbors are the other parts of the view.
type Neighbors struct {
	// DisksChanged is called when a daemon's disks have changed, and CopiesChanged when only their copies have.
	DisksChanged, CopiesChanged func(daemonID string)
	// QueueOf returns a volume's unfinished jobs, or nil.
	QueueOf func(volumeID string) *schema.JobQueueRecord
}

// Set updates the table with a key of a disk, or of copies.
func (t *Table) Set(table, id string, e etcd.Entry) error {
	switch table {
	case schema.TableDisks:
		return view.Load(e, func(rec *schema.DiskRecord) {
			t.changeReport(id, func(r *storedReport) { r.base, r.baseMod = rec, e.ModRevision })
		})
	case schema.TableDiskChanges:
		return view.Load(e, func(rec *schema.DiskChangesRecord) {
			t.changeReport(id, func(r *storedReport) { r.changes, r.changesMod = rec, e.ModRevision })
		})
	case schema.TableCopies:
		return view.Load(e, func(rec *schema.CopySetRecord) { t.SetCopies(id, rec, e.ModRevision) })
	case schema.TableUnneeded:
		return view.Load(e, func(rec *schema.UnneededRecord) { t.setUnneeded(id, rec.DiskID, e.ModRevision) })
	}
	return nil
}

// Remove removes such a key.
func (t *Table) Remove(table, id string) {
	switch table {
	case schema.TableDisks:
		t.changeReport(id, func(r *storedReport) { r.base = nil })
	case schema.TableDiskChanges:
		t.changeReport(id, func(r *storedReport) { r.changes = nil })
	case schema.TableCopies:
		t.removeCopies(id)
	case schema.TableUnneeded:
		t.removeUnneeded(id)
	}
}

// PlaceDisksOf updates the indexes after a change of a daemon.
func (t *Table) PlaceDisksOf(daemonID string) {
	t.probedChanged(daemonID)
	for _, name := range t.disksOf[daemonID] {
		t.placeDisk(name)
	}
}

// PlaceAllDisks updates the room of each disk in the indexes.
func (t *Table) PlaceAllDisks() {
	for name := range t.Disks {
		t.placeDisk(name)
	}
}
