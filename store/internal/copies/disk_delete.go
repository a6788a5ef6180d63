package copies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// DeleteDisk deletes the records of a daemon's disks. The error is a DaemonError if a volume needs the
// disk: if the volume has a copy there, or, for a lost daemon, if the volume has no other copy that is
// complete, intact and available. rev is the revision at which the daemon was read. giveUp is nil
// unless the daemon is lost.
func (s *Service) DeleteDisk(ctx context.Context, tx *txn.Txn, daemonID string, giveUp *GiveUp, rev int64) error {
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return err
	}
	on, lost := s.view.VolumesOn(daemonID), giveUp != nil
	switch {
	case lost && len(on.Last) > 0:
		return &refuse.DaemonError{DaemonID: daemonID, Err: refuse.ErrLastCopies, Detail: fmt.Sprintf(
			"no other complete copy of %s can be read now; start this daemon again, or one with another copy, "+
				"or mount the disk on another host and let an agent there have it (`graven store release`); "+
				"or delete the volumes first", refuse.ListNames(on.Last))}
	case lost && !giveUp.AcceptLoss && len(on.Unaudited) > 0:
		return ErrUnaudited
	case lost && !giveUp.AcceptLoss && len(on.damaged) > 0:
		return &refuse.DaemonError{DaemonID: daemonID, Err: refuse.ErrLastCopies, Detail: fmt.Sprintf(
			"the remaining copy of %s has damaged or missing objects, which this disk may have intact; "+
				"start this daemon again, or let another agent have the disk (`graven store release`); "+
				"if the disk is permanently lost, add --accept-data-loss", refuse.ListNames(on.damaged))}
	case lost && len(on.Unknown) > 0:
		return &refuse.DaemonError{DaemonID: daemonID, Err: refuse.ErrLastCopies, Detail: fmt.Sprintf(
			"its disk may have the only complete copy of %s: since etcd was restored, it is not known which copies are complete. The other agents with copies find out: start them, wait until `graven volume show` lists a complete copy, and repeat this; "+
				"if a volume's log has lost its quorum permanently, first run `graven volume recover NAME`; "+
				"or delete the volumes", refuse.ListNames(on.Unknown))}
	case !lost && len(on.all) > 0:
		return &refuse.DaemonError{DaemonID: daemonID, Err: refuse.ErrDaemonBusy, Detail: fmt.Sprintf(
			"its disk has copies of %s; drain it while it is up, until they are on other disks, or delete it as lost",
			refuse.ListNames(on.all))}
	}
	tx.If(txn.NothingNewer(schema.PrefixCopies, on.Seen))
	tx.Delete(schema.PrefixDisks + daemonID)
	tx.DeleteBelow(schema.PrefixDisks + daemonID + ":")
	tx.Delete(schema.PrefixDiskChanges + daemonID)
	tx.DeleteBelow(schema.PrefixDiskChanges + daemonID + ":")
	tx.DeleteBelow(schema.UnneededKey(daemonID, ""))
	return nil
}

// DiskVolumes are the names of volumes with a copy on a disk.
type DiskVolumes struct {
	all       []string
	Last      []string // no other complete copy can be read
	damaged   []string // each other complete copy has damaged or missing objects
	Unknown   []string // no copy is known to be complete, and there may be objects
	Unaudited []string // another copy has not been audited since the removal was requested
	Seen      int64    // the view's revision
}

// VolumesOn returns the volumes with a copy on the daemon's disk.
func (v *View) VolumesOn(daemonID string) DiskVolumes {
	v.RLock()
	defer v.RUnlock()
	on := DiskVolumes{Seen: v.At}
	for _, name := range v.t.disksOf[daemonID] {
		if row := v.t.Disks[name]; v.t.diskOwners[row.Rec.DiskID] == name {
			on.add(v.t, row)
		}
	}
	for _, names := range []*[]string{&on.all, &on.Last, &on.damaged, &on.Unknown, &on.Unaudited} {
		slices.Sort(*names)
		*names = slices.Compact(*names)
	}
	return on
}

func (on *DiskVolumes) add(t *Table, row *DiskRow) {
	for key := range t.OnDisk[row.Rec.DiskID] {
		id := volumeOfSet(key)
		name, set := t.TitleOfVolume(id), t.Sets[key].InGeneration(t.Generation)
		on.all = append(on.all, name)
		left := t.otherCopiesOf(id, &set, row)
		if left.unaudited {
			on.Unaudited = append(on.Unaudited, name)
		}
		switch {
		case left.intact:
		case set.CompleteCopies() == 0 && t.Retired[id] != nil && left.available:
			// no log names its copies; the remaining copies are compared with each other
		case set.CompleteCopies() == 0 && t.mayHaveObjects(id):
			on.Unknown = append(on.Unknown, name)
		case left.damaged: // even an incomplete copy on this disk has older objects
			on.damaged = append(on.damaged, name)
		case left.hereComplete || len(set.Copies) == 1:
			on.Last = append(on.Last, name)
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

func (t *Table) otherCopiesOf(volumeID string, set *schema.CopySetRecord, disk *DiskRow) (o otherCopies) {
	here := &set.Copies[slices.IndexFunc(set.Copies, func(c schema.CopyRecord) bool {
		return c.DiskID == disk.Rec.DiskID
	})]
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
		if audited && t.Disks[on].Rec.Audits && stored.Damaged <= stored.Missing {
			// an audit can only clear missing objects
			o.unaudited = o.unaudited || !AuditSatisfies(stored.Audited, t.auditRoundOf(t.diskOwners[here.DiskID]))
		}
	}
	return o
}

// isSmaller reports whether a copy of an idle volume is smaller than the complete copy on the disk.
// The size is the only evidence where an audit is inconclusive: a stored report may lack the last segment, and a disk
// may have no audits.
func (t *Table) isSmaller(volumeID string, c, complete *schema.CopyRecord, disk *DiskRow) bool {
	v, row := t.Volumes[volumeID], t.Disks[t.diskOwners[c.DiskID]]
	if v == nil || v.Rec == nil || v.Report == nil || !complete.Complete ||
		v.Report.LastSegment != "" && row.Rec.Audits {
		return false
	}
	l := t.Logs[v.Rec.LogID]
	if l == nil || l.Writer != nil || l.Rec.ClosedEpoch != l.Rec.Epoch || !row.Rec.ReportedAt.After(v.Report.At) {
		return false
	}
	bytes := t.reported(c).Bytes // the other disk's report may be from before the gateway has freed space
	return bytes < t.reported(complete).Bytes &&
		(disk.Rec.ReportedAt.After(v.Report.At) || bytes < v.Report.StoredBytes-v.Report.FreeingBytes)
}

// mayHaveObjects reports whether a gateway may have stored objects of a volume. After a restore of
// etcd, the log's record can't rule this out.
func (t *Table) mayHaveObjects(id string) bool {
	v := t.Volumes[id]
	if v == nil || v.Rec == nil {
		return true // it was deleted before its clones
	}
	l := t.Logs[v.Rec.LogID]
	return l == nil || l.Rec.LastEpoch() > 0 || l.Rec.Generation < t.Generation
}

// TitleOfVolume returns the name of a volume, which may have been deleted before its clones.
func (t *Table) TitleOfVolume(id string) string {
	if v := t.Volumes[id]; v != nil && v.Rec != nil {
		return "volume " + v.Rec.Name
	}
	if retired := t.Retired[id]; retired != nil {
		return "the deleted volume " + retired.Name + " (its clones need it)"
	}
	return "volume " + id
}

// auditValidity is how long audits remain valid after the request that started them has stopped
// waiting. A repeated request reuses them.
const auditValidity = 10 * time.Minute

// ErrUnaudited means that the daemon can't be removed as lost until other daemons have audited
// their copies.
var ErrUnaudited = errors.New("copies have to be audited")

// GiveUp says how a lost daemon is deleted.
type GiveUp struct {
	// IfMatch is the ModRevision that the daemon must have, or 0.
	IfMatch int64
	// AcceptLoss allows the removal even if the remaining copy of a volume has damaged or missing
	// objects.
	AcceptLoss bool
	// Wait is how long the call waits for the audits.
	Wait time.Duration
}

// NextAuditRound returns a round that is later than every reported audit, even if the clocks of
// other servers are ahead.
func (v *View) NextAuditRound() int64 {
	v.RLock()
	defer v.RUnlock()
	round := max(time.Now().UnixMilli(), v.t.auditRound)
	for _, row := range v.t.Disks {
		for i := range row.Rec.Copies {
			round = max(round, row.Rec.Copies[i].Audited)
		}
	}
	return round + 1
}

// FirstDisk returns the name of the daemon's disk with the lowest number.
func (v *View) FirstDisk(daemonID string) string {
	v.RLock()
	defer v.RUnlock()
	if all := v.t.disksOf[daemonID]; len(all) > 0 {
		return all[0]
	}
	return daemonID
}
