package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// deleteDisk deletes the records of a daemon's disks. The error is a DaemonError if a volume needs the
// disk: if the volume has a copy there, or, for a lost daemon, if the volume has no other copy that is
// complete, intact and available. rev is the revision at which the daemon was read. giveUp is nil
// unless the daemon is lost.
func (s *Store) deleteDisk(ctx context.Context, tx *txn.Txn, daemonID string, giveUp *GiveUp, rev int64) error {
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return err
	}
	on, lost := s.view.volumesOn(daemonID), giveUp != nil
	switch {
	case lost && len(on.last) > 0:
		return &DaemonError{DaemonID: daemonID, Err: ErrLastCopies, Detail: fmt.Sprintf(
			"no other complete copy of %s can be read now; start this daemon again, or one with another copy, or mount the disk on another host and let an agent there have it (`graven store release`); or delete the volumes first", listNames(on.last))}
	case lost && !giveUp.AcceptLoss && len(on.unaudited) > 0:
		return errUnaudited
	case lost && !giveUp.AcceptLoss && len(on.damaged) > 0:
		return &DaemonError{DaemonID: daemonID, Err: ErrLastCopies, Detail: fmt.Sprintf(
			"the remaining copy of %s has damaged or missing objects, which this disk may have intact; start this daemon again, or let another agent have the disk (`graven store release`); if the disk is permanently lost, add --accept-data-loss", listNames(on.damaged))}
	case lost && len(on.unknown) > 0:
		return &DaemonError{DaemonID: daemonID, Err: ErrLastCopies, Detail: fmt.Sprintf(
			"its disk may have the only complete copy of %s: since etcd was restored, it is not known which copies are complete. The other agents with copies find out: start them, wait until `graven volume show` lists a complete copy, and repeat this; "+
				"if a volume's log has lost its quorum permanently, first run `graven volume recover NAME`; or delete the volumes", listNames(on.unknown))}
	case !lost && len(on.all) > 0:
		return &DaemonError{DaemonID: daemonID, Err: ErrDaemonBusy, Detail: fmt.Sprintf(
			"its disk has copies of %s; drain it while it is up, until they are on other disks, or delete it as lost", listNames(on.all))}
	}
	tx.If(txn.NothingNewer(schema.PrefixCopies, on.seen))
	tx.Delete(schema.PrefixDisks + daemonID)
	tx.DeleteBelow(schema.PrefixDisks + daemonID + ":")
	tx.Delete(schema.PrefixDiskChanges + daemonID)
	tx.DeleteBelow(schema.PrefixDiskChanges + daemonID + ":")
	tx.DeleteBelow(schema.UnneededKey(daemonID, ""))
	return nil
}

// diskVolumes are the names of volumes with a copy on a disk.
type diskVolumes struct {
	all       []string
	last      []string // no other complete copy can be read
	damaged   []string // each other complete copy has damaged or missing objects
	unknown   []string // no copy is known to be complete, and there may be objects
	unaudited []string // another copy has not been audited since the removal was requested
	seen      int64    // the view's revision
}

// volumesOn returns the volumes with a copy on the daemon's disk.
func (v *View) volumesOn(daemonID string) diskVolumes {
	v.mu.RLock()
	defer v.mu.RUnlock()
	on := diskVolumes{seen: v.revision}
	for _, name := range v.t.disksOf[daemonID] {
		if row := v.t.disks[name]; v.t.diskOwners[row.rec.DiskID] == name {
			on.add(v.t, row)
		}
	}
	for _, names := range []*[]string{&on.all, &on.last, &on.damaged, &on.unknown, &on.unaudited} {
		slices.Sort(*names)
		*names = slices.Compact(*names)
	}
	return on
}

func (on *diskVolumes) add(t *tables, row *diskRow) {
	for key := range t.onDisk[row.rec.DiskID] {
		id := volumeOfSet(key)
		name, set := t.titleOfVolume(id), t.sets[key].InGeneration(t.generation)
		on.all = append(on.all, name)
		left := t.otherCopiesOf(id, &set, row)
		if left.unaudited {
			on.unaudited = append(on.unaudited, name)
		}
		switch {
		case left.intact:
		case set.CompleteCopies() == 0 && t.retired[id] != nil && left.available: // no log names its copies; the remaining copies are compared with each other
		case set.CompleteCopies() == 0 && t.mayHaveObjects(id):
			on.unknown = append(on.unknown, name)
		case left.damaged: // even an incomplete copy on this disk has older objects
			on.damaged = append(on.damaged, name)
		case left.hereComplete || len(set.Copies) == 1:
			on.last = append(on.last, name)
		}
	}
}

// otherCopies summarizes a volume's copies other than the copy on a given disk.
type otherCopies struct {
	hereComplete bool // the copy on the disk is complete
	available    bool // another copy is available
	// These fields describe complete copies. An unavailable copy may be lost too, so it never
	// counts as intact.
	intact, damaged, unaudited bool
}

func (t *tables) otherCopiesOf(volumeID string, set *schema.CopySetRecord, disk *diskRow) (o otherCopies) {
	here := &set.Copies[slices.IndexFunc(set.Copies, func(c schema.CopyRecord) bool { return c.DiskID == disk.rec.DiskID })]
	_, audited := t.auditOf(volumeID)
	o.hereComplete = here.Complete
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on := t.copyState(c)
		if c.DiskID == here.DiskID {
			continue
		}
		if state != CopyOK && state != CopyDraining {
			o.damaged = o.damaged || c.Complete && !here.Complete && t.reported(c).Damaged > 0
			continue
		}
		if o.available = o.available || state == CopyOK; !c.Complete {
			continue
		}
		stored := t.reported(c)
		lacks := stored.Damaged > 0 || t.isSmaller(volumeID, c, here, disk)
		o.damaged, o.intact = o.damaged || lacks, o.intact || !lacks
		if audited && t.disks[on].audits(set) && stored.Damaged <= stored.Missing { // an audit can only clear missing objects
			o.unaudited = o.unaudited || !auditSatisfies(stored.Audited, t.auditRoundOf(t.diskOwners[here.DiskID]))
		}
	}
	return o
}

// isSmaller reports whether a copy of an idle volume is smaller than the complete copy on the disk.
// The size is the only evidence where an audit is inconclusive: older gateways don't report their
// last segment, and older agents don't audit.
func (t *tables) isSmaller(volumeID string, c, complete *schema.CopyRecord, disk *diskRow) bool {
	v, row := t.volumes[volumeID], t.disks[t.diskOwners[c.DiskID]]
	if v == nil || v.rec == nil || v.report == nil || !complete.Complete || v.report.LastSegment != "" && row.rec.Audits {
		return false
	}
	l := t.logs[v.rec.LogID]
	if l == nil || l.writer != nil || l.rec.ClosedEpoch != l.rec.Epoch || !row.rec.ReportedAt.After(v.report.At) {
		return false
	}
	bytes := t.reported(c).Bytes // the other disk's report may be from before the gateway has freed space
	return bytes < t.reported(complete).Bytes && (disk.rec.ReportedAt.After(v.report.At) || bytes < v.report.StoredBytes-v.report.FreeingBytes)
}

// mayHaveObjects reports whether a gateway may have stored objects of a volume. After a restore of
// etcd, the log's record can't rule this out.
func (t *tables) mayHaveObjects(id string) bool {
	v := t.volumes[id]
	if v == nil || v.rec == nil {
		return true // it was deleted before its clones
	}
	l := t.logs[v.rec.LogID]
	return l == nil || l.rec.LastEpoch() > 0 || l.rec.Generation < t.generation
}

// titleOfVolume returns the name of a volume, which may have been deleted before its clones.
func (t *tables) titleOfVolume(id string) string {
	if v := t.volumes[id]; v != nil && v.rec != nil {
		return "volume " + v.rec.Name
	}
	if retired := t.retired[id]; retired != nil {
		return "the deleted volume " + retired.Name + " (its clones need it)"
	}
	return "volume " + id
}
