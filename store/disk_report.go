package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// ReportDiskRequest is a daemon's report about its disk.
type ReportDiskRequest struct {
	DaemonID    string
	Incarnation uint64
	Disk
	// Copies has all copies on the disk.
	Copies []StoredCopy
	// Unreachable has the disks whose probe failed.
	Unreachable []UnreachableDisk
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
}

// ReportDisk records what a daemon reports about its disk. An unchanged report writes nothing.
//
// Errors: ErrInvalid; ErrLeaseExpired, ErrStaleIncarnation and ErrGone, as for Heartbeat;
// ErrConflict if another daemon that is up has the disk; ErrUnavailable.
func (s *Store) ReportDisk(ctx context.Context, r ReportDiskRequest) (*DiskTasks, error) {
	if err := checkID("daemon_id", r.DaemonID); err != nil {
		return nil, err
	}
	if err := checkDisk(&r.Disk); err != nil {
		return nil, err
	}
	if err := errors.Join(checkStoredCopies(r.Copies), checkUnreachable(r.Unreachable)); err != nil {
		return nil, err
	}
	r.Copies = slices.SortedFunc(slices.Values(r.Copies), func(a, b StoredCopy) int { return strings.Compare(a.CopyID, b.CopyID) })
	ctx, cancel := s.call(ctx)
	defer cancel()
	err := etcd.Retry(ctx, fmt.Errorf("disk of %s: %w", r.DaemonID, ErrConflict), func() (bool, error) { return s.tryReportDisk(ctx, &r) })
	if err != nil {
		return nil, err
	}
	return s.view.diskTasks(r.DaemonID, s.opts), nil
}

func (s *Store) tryReportDisk(ctx context.Context, r *ReportDiskRequest) (bool, error) {
	live, err := s.readLive(ctx, r.DaemonID, r.Incarnation)
	if err != nil {
		return false, err
	}
	if other := s.view.otherHolder(r.DiskID, r.DaemonID); other != "" {
		return false, &DaemonError{DaemonID: r.DaemonID, Err: ErrConflict, Detail: fmt.Sprintf("daemon %s, which is up, has the disk %s, too: give each daemon a folder of its own", other, r.DiskID)}
	}
	es, _, err := s.read(ctx, schema.PrefixDisks+r.DaemonID)
	if err != nil {
		return false, err
	}
	before, err := decodeIf[schema.DiskRecord](es[0])
	if err != nil {
		return false, err
	}
	gone, unsure := s.view.removedCopies(r, es[0].ModRevision)
	next := r.record(&before)
	next.Leaving = s.view.copiesToEvict(r, before.Leaving)
	if next.SameReport(&before) && !unsure && len(gone) == 0 && !s.view.predatesRestore(es[0].ModRevision) {
		return true, nil
	}
	ops := []clientv3.Op{put(es[0].Key, next)}
	for _, id := range gone {
		ops = append(ops, clientv3.OpDelete(schema.UnneededKey(r.DaemonID, id)))
	}
	_, ok, err := s.commit(ctx, []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(schema.PrefixLive+r.DaemonID), "=", live.mod)}, ops)
	return ok, err
}

func (r *ReportDiskRequest) record(before *schema.DiskRecord) schema.DiskRecord {
	next := schema.DiskRecord{Header: schema.NewHeader(), Disk: r.Disk, Incarnation: r.Incarnation, Copies: r.Copies, Unreachable: r.Unreachable, ReportedAt: time.Now().UTC()}
	if r.Error != "" {
		next.FailingSince = next.ReportedAt
		if before.DiskID == r.DiskID && before.Error != "" {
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
	v.mu.RLock()
	defer v.mu.RUnlock()
	for id, since := range v.t.unneeded[r.DaemonID] {
		_, listed := slices.BinarySearchFunc(r.Copies, id, func(c StoredCopy, id string) int { return strings.Compare(c.CopyID, id) })
		switch {
		case listed:
		case since < last:
			gone = append(gone, id)
		default:
			unsure = true
		}
	}
	return gone[:min(len(gone), resultsPerTxn)], unsure
}

// diskTasks derives the tasks for the daemon's disk from the records. It writes nothing.
func (v *View) diskTasks(daemonID string, o Options) *DiskTasks {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return &DiskTasks{
		Remove: slices.Sorted(maps.Keys(v.t.unneeded[daemonID])), Tend: v.t.volumesToRepair(daemonID, o.RecoverAfter), Test: v.t.disksToProbe(daemonID), ReportEvery: o.ReportEvery,
		Audit: v.t.toAudit(daemonID),
	}
}
