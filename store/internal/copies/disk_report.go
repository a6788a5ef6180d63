package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// ReportDiskRequest is a daemon's report about its disk.
type ReportDiskRequest struct {
	DaemonID    string
	Incarnation uint64
	schema.Disk
	// Copies has all copies on the disk.
	Copies []schema.StoredCopy
	// Unreachable has the disks whose probe failed.
	Unreachable []schema.UnreachableDisk
	// Several says that the daemon has other disks, too.
	Several bool
}

// DiskTasks are the tasks for a daemon's store disk.
type DiskTasks struct {
	// Remove has the IDs of copies that are no longer needed.
	Remove []string
	// Tend has the IDs of the volumes whose copies the daemon must repair, by serving the volumes
	// until their copies are complete.
	Tend []string
	// Test has the disks of other daemons whose reachability the daemon must probe.
	Test []DiskAddress
	// Audit has the copies that the daemon must check for missing objects.
	Audit       []CopyAudit
	ReportEvery time.Duration
	// MaxFillPercent is the fill at which rebuilds, moves and jobs must stop writing to the disk.
	MaxFillPercent int
}

// ReportDisk records what a daemon reports about its disk.
func (s *Service) ReportDisk(ctx context.Context, r ReportDiskRequest) (*DiskTasks, error) {
	if err := refuse.CheckID("daemon_id", r.DaemonID); err != nil {
		return nil, err
	}
	if err := checkDisk(&r.Disk); err != nil {
		return nil, err
	}
	if err := errors.Join(checkStoredCopies(r.Copies), checkUnreachable(r.Unreachable)); err != nil {
		return nil, err
	}
	r.Copies = slices.SortedFunc(slices.Values(r.Copies), func(a, b schema.StoredCopy) int {
		return strings.Compare(a.CopyID, b.CopyID)
	})
	var name string
	err := s.DB.Run(ctx, "disk of "+r.DaemonID, func(ctx context.Context, tx *txn.Txn) (err error) {
		if name, err = s.view.nameFor(&r); err != nil {
			return err
		}
		return s.tryReportDisk(ctx, tx, name, &r)
	})
	if err != nil {
		return nil, err
	}
	return s.view.DiskTasks(name, s.settings), nil
}

func (s *Service) tryReportDisk(ctx context.Context, tx *txn.Txn, name string, r *ReportDiskRequest) error {
	live, err := s.ReadLive(ctx, r.DaemonID, r.Incarnation)
	if err != nil {
		return err
	}
	if other := s.view.otherHolder(r.DiskID, r.DaemonID); other != "" {
		return &refuse.DaemonError{
			DaemonID: r.DaemonID, Err: refuse.ErrConflict, Detail: fmt.Sprintf("daemon %s, which is up, "+
				"has the disk %s, too: give each daemon a folder of its own", other, r.DiskID),
		}
	}
	disk := txn.Raw(schema.PrefixDisks + name)
	changes := txn.Raw(schema.PrefixDiskChanges + name)
	at, err := s.DB.Load(ctx, disk, changes)
	if err != nil {
		return err
	}
	stored, err := s.view.decodeReport(name, disk.Entry, changes.Entry)
	if err != nil {
		return err
	}
	before, last := stored.last()
	if before.DiskID != r.DiskID { // the view may have lacked another disk of the daemon
		if err := s.view.WaitRevision(ctx, at.Revision); err != nil {
			return err
		}
		if now, err := s.view.nameFor(r); now != name {
			return cmp.Or(err, txn.ErrAgain)
		}
	}
	gone, unsure := s.view.removedCopies(r, last)
	next := RecordOf(r, before)
	if name != r.DaemonID {
		next.V = schema.SpreadVersion
	}
	next.Leaving = s.view.CopiesToEvict(r, before.Leaving)
	due := unsure || len(gone) > 0 || s.view.PredatesRestore(last)
	if next.SameReport(before) && !due {
		return nil
	}
	tx.Do(stored.write(disk.Entry, changes.Entry, &next)...)
	for _, id := range gone {
		tx.Delete(schema.UnneededKey(r.DaemonID, id))
	}
	isLive := txn.HasRevision(schema.PrefixLive+r.DaemonID, live.Mod)
	tx.If(isLive, disk.Unchanged())
	return tx.Commit(ctx)
}

// RecordOf returns the disk's record after a report.
func RecordOf(r *ReportDiskRequest, before *schema.DiskRecord) schema.DiskRecord {
	next := schema.DiskRecord{Header: schema.NewHeader(), Disk: r.Disk, Incarnation: r.Incarnation, Copies: r.Copies, Unreachable: r.Unreachable, ReportedAt: time.Now().UTC()}
	if r.Several && r.Error != "" && before.DiskID != "" && before.DiskID != r.DiskID { // the daemon does not know which disk is in the folder
		next.DiskID, next.Copies = before.DiskID, before.Copies
	}
	next.Draining = before.Draining && before.DiskID == next.DiskID
	if r.Error != "" {
		next.FailingSince = next.ReportedAt
		if before.DiskID == next.DiskID && before.Error != "" {
			next.FailingSince = before.FailingSince
		}
	}
	return next
}

// removedCopies returns the unneeded copies that the daemon has removed: they were marked unneeded
// before its previous report, whose revision is last, and the new report omits them. unsure says
// that other omitted copies were marked later. The new report may predate that mark, so only the
// next report counts. A failed disk may still have the copies.
func (v *View) removedCopies(r *ReportDiskRequest, last int64) (gone []string, unsure bool) {
	if r.Error != "" {
		return nil, false
	}
	v.RLock()
	defer v.RUnlock()
	for id, mark := range v.t.unneeded[r.DaemonID] {
		_, reportedBy := v.t.storedCopy(r.DaemonID, id)
		diskID := cmp.Or(mark.diskID, reportedBy, r.DiskID)
		_, listed := slices.BinarySearchFunc(r.Copies, id, func(c schema.StoredCopy, id string) int {
			return strings.Compare(c.CopyID, id)
		})
		switch {
		case listed, diskID != r.DiskID && v.t.hasSeveralDisks(r.DaemonID) &&
			DaemonOfDisk(v.t.diskOwners[diskID]) == r.DaemonID:
		case mark.since < last:
			gone = append(gone, id)
		default:
			unsure = true
		}
	}
	return gone[:min(len(gone), view.ResultsPerTxn)], unsure
}

// DiskTasks derives the tasks for the daemon's disk from the records. It writes nothing.
func (v *View) DiskTasks(name string, o Settings) *DiskTasks {
	v.RLock()
	defer v.RUnlock()
	return &DiskTasks{
		Remove: slices.Sorted(maps.Keys(v.t.unneeded[DaemonOfDisk(name)])),
		Tend:   v.t.VolumesToTend(name, o.RecoverAfter), Test: v.t.disksToProbe(name), ReportEvery: o.ReportEvery,
		Audit: v.t.toAudit(name), MaxFillPercent: v.t.maxFillPercent(),
	}
}
