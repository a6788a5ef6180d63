package store

import (
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/scatter"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// diskTables holds the view's store disks and the copies of volumes on them.
type diskTables struct {
	disks        map[string]*diskRow              // by daemon ID
	diskOwners   map[string]string                // the daemon that offers each disk, by disk ID
	sets         map[string]*schema.CopySetRecord // of each part, by setID
	parts        map[string][]schema.PartRecord   // the further parts, by volume ID
	older        map[string]bool                  // the keys of disks whose agents know no parts
	scatter      scatter.Graph                    // by disk ID
	onDisk       map[string]map[string]bool       // the IDs of the sets that have a copy on a disk, by disk ID
	unneeded     map[string]map[string]int64      // by daemon ID and copy ID, since which revision
	auditRound   int64                            // the highest round that any record has had
	rebuilding   map[string]map[string]bool       // like onDisk, for the copies that the disk has not yet reported as complete
	copyMoves    map[string]*schema.TaskRecord    // the running moves, by copy ID
	diskIndex    *placement.Index                 // the daemons, with the space that is available for copies
	notFullIndex *placement.Index                 // the same, with the space up to the nearly-full threshold

	fullPercent int // see Options
}

type diskRow struct {
	rec    *schema.DiskRecord
	mod    int64
	copies map[string]*StoredCopy // by ID

	stored    int64            // the bytes of these copies
	incoming  int64            // see tables.incoming
	placeable placement.Daemon // as in diskIndex
}

func newDiskTables() diskTables {
	return diskTables{
		parts: make(map[string][]schema.PartRecord), older: make(map[string]bool), scatter: scatter.Graph{},
		disks: make(map[string]*diskRow), diskOwners: make(map[string]string), sets: make(map[string]*schema.CopySetRecord),
		onDisk: make(map[string]map[string]bool), unneeded: make(map[string]map[string]int64), diskIndex: placement.NewIndex(),
		rebuilding: make(map[string]map[string]bool), notFullIndex: placement.NewIndex(), copyMoves: make(map[string]*schema.TaskRecord),
	}
}

func (t *tables) setDisk(daemonID string, rec *schema.DiskRecord, mod int64) {
	if old := t.disks[daemonID]; old != nil && old.rec.DiskID != rec.DiskID {
		t.removeDisk(daemonID)
	}
	t.probedChanged(daemonID)
	row := &diskRow{rec: rec, mod: mod, copies: make(map[string]*StoredCopy, len(rec.Copies))}
	for i := range rec.Copies {
		row.copies[rec.Copies[i].CopyID] = &rec.Copies[i]
		row.stored += rec.Copies[i].Bytes
	}
	t.disks[daemonID], t.auditRound = row, max(t.auditRound, rec.AuditRound)
	if delete(t.older, daemonID); rec.ClientLevel < schema.SpreadLevel {
		t.older[daemonID] = true
	}
	if other := t.disks[t.diskOwners[rec.DiskID]]; other == nil || other.mod < mod { // the disk may have been moved to this daemon
		t.diskOwners[rec.DiskID] = daemonID
	}
	t.refresh(daemonID)
}

func (t *tables) removeDisk(daemonID string) {
	row := t.disks[daemonID]
	if row == nil {
		return
	}
	delete(t.disks, daemonID)
	delete(t.older, daemonID)
	if t.diskOwners[row.rec.DiskID] == daemonID {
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
func (t *tables) setUnneeded(key string, mod int64) {
	daemonID, copyID, _ := strings.Cut(key, "/")
	if t.unneeded[daemonID] == nil {
		t.unneeded[daemonID] = make(map[string]int64)
	}
	t.unneeded[daemonID][copyID] = mod
	t.daemonChanged(daemonID)
}

func (t *tables) removeUnneeded(key string) {
	daemonID, copyID, _ := strings.Cut(key, "/")
	if delete(t.unneeded[daemonID], copyID); len(t.unneeded[daemonID]) == 0 {
		delete(t.unneeded, daemonID)
	}
}

// offers reports whether the daemon's current process offers the registered disk.
func (t *tables) offers(daemonID string) bool {
	d, row := t.daemons[daemonID], t.disks[daemonID]
	return d != nil && d.live != nil && row != nil && row.rec.Incarnation == d.live.rec.Incarnation
}

// disk returns the public form of a daemon's disk, or nil.
func (t *tables) disk(daemonID string) *DaemonDisk {
	row := t.disks[daemonID]
	if row == nil {
		return nil
	}
	out := DaemonDisk{Disk: row.rec.Disk, Copies: len(row.rec.Copies), Offered: t.offers(daemonID), Unreachable: t.unreachableText(daemonID), Unlisted: t.unlisted(daemonID), ReportedAt: row.rec.ReportedAt}
	out.NearlyFull, out.Leaving = t.isNearlyFull(&row.rec.Disk), len(row.rec.Leaving)
	for _, c := range row.rec.Copies {
		out.Damaged += c.Damaged
	}
	if t.diskOwners[row.rec.DiskID] == daemonID {
		out.Volumes = len(t.volumeIDsOn(row.rec.DiskID))
	}
	if d := t.daemons[daemonID]; d != nil && d.live != nil && out.Error == "" && !out.Offered {
		out.Error = notOffered
	}
	return &out
}

// notOffered is the error of a disk that a daemon's earlier process has offered.
const notOffered = "the daemon has not offered the disk since it was started again: start it with --store-dir"

// otherHolder returns another daemon that is up and offers the disk, or "".
func (v *View) otherHolder(diskID, daemonID string) string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for id, row := range v.t.disks {
		if id != daemonID && row.rec.DiskID == diskID && v.t.offers(id) {
			return id
		}
	}
	return ""
}

// failingFor returns how long the daemon's disk has been unavailable for writes, or zero if it is
// available.
func (t *tables) failingFor(daemonID string) time.Duration {
	d, row := t.daemons[daemonID], t.disks[daemonID]
	var since time.Time
	switch {
	case d == nil || d.rec == nil || row == nil:
		return 0
	case d.live == nil:
		if since = d.downAt; !d.rec.DownSince.IsZero() {
			since = d.rec.DownSince
		}
	case !t.offers(daemonID):
		since = d.rec.RegisteredAt
	default:
		since = row.rec.FailingSince
	}
	if since.IsZero() {
		return 0
	}
	return max(0, time.Since(since))
}
