package copies

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// CopyAudit asks a daemon to check that a complete copy has all objects that its volume needs. The
// copy set records only that the copy once received all objects; only the disk knows whether they
// are still there.
type CopyAudit struct {
	CopyID string
	// Round is when the audit was requested, in milliseconds since 1970. The daemon reports it as
	// StoredCopy.Audited.
	Round int64
	// Checkpoint and LastSegment are as in [VolumeReport].
	Checkpoint, LastSegment string
	// Clones are the clones for which a deleted volume is kept; nil for any other volume.
	Clones []string
	// Prune says that Clones is complete, so the daemon removes the objects that no clone needs.
	Prune bool
	// Spread says that the volume has several parts. The copy must have the objects that no other part has.
	Spread bool
}

// toAudit returns the audits that are due on a daemon's disk.
func (t *Table) toAudit(on string) (all []CopyAudit) {
	row := t.Disks[on]
	if row == nil || !row.Rec.Audits {
		return nil
	}
	round := max(time.Now().UnixMilli(), t.auditRound)
	for _, stored := range row.Rec.Copies {
		rec := t.setOf(stored.VolumeID, stored.CopyID)
		if rec == nil {
			continue
		}
		set := rec.InGeneration(t.Generation)
		c := set.Find(stored.CopyID)
		a, known := t.auditOf(stored.VolumeID)
		// A copy with missing objects is audited repeatedly, even if it is now marked incomplete,
		// because the volume may no longer need these objects.
		if c != nil && known && (stored.Missing > 0 || c.Complete && stored.Audited < max(1, t.requestedRound(&set), t.pruneRound(stored.VolumeID, on))) {
			a.CopyID, a.Round, a.Spread = stored.CopyID, round, set.IsSpread()
			all = append(all, a)
		}
	}
	return all
}

// auditOf returns the audit for a volume's complete copies. known is false if the required objects
// are unknown, or if there are none.
func (t *Table) auditOf(volumeID string) (a CopyAudit, known bool) {
	if left := t.keptFor(volumeID); left != nil {
		return CopyAudit{Checkpoint: left.Checkpoint, Clones: left.Clones, Prune: t.Retired[volumeID].AllClones},
			len(left.Clones) > 0
	}
	v := t.Volumes[volumeID]
	if v == nil || v.Rec == nil || !v.Rec.DeletingSince.IsZero() || v.Rec.Stores[0].URL != schema.ClusterStore {
		// a move to the store disks has not finished
		return a, false
	}
	if v.Report != nil {
		a.Checkpoint, a.LastSegment = v.Report.Checkpoint, v.Report.LastSegment
	}
	return a, true
}

// requestedRound returns the round in which a volume's copies must be audited because a copy is
// being removed or abandoned; otherwise 0.
func (t *Table) requestedRound(set *schema.CopySetRecord) int64 {
	round := set.AuditRound
	for i := range set.Copies {
		round = max(round, t.auditRoundOf(t.diskOwners[set.Copies[i].DiskID]))
	}
	return round
}

// auditRoundOf returns the round that the removal of a disk's daemon has requested, or 0. The daemon's first disk has it.
func (t *Table) auditRoundOf(disk string) int64 {
	if all := t.disksOf[DaemonOfDisk(disk)]; len(all) > 0 {
		return t.Disks[all[0]].Rec.AuditRound
	}
	return 0
}

// PruneAfter is how long the command that deletes an origin volume has to remove its objects,
// before agents remove the rest.
const PruneAfter = 30 * time.Second

// pruneRound returns the round in which a daemon must audit its copy of a deleted volume, and so
// remove the objects that no clone needs; 0 for any other volume. The deletion may have been
// interrupted, or the daemon may have been unavailable when a clone was deleted.
func (t *Table) pruneRound(volumeID, on string) int64 {
	retired, d := t.Retired[volumeID], t.Daemons[DaemonOfDisk(on)]
	if retired == nil || !retired.AllClones || d == nil || d.Rec == nil {
		return 0
	}
	var round int64
	for _, at := range []time.Time{retired.DeletedAt.Add(PruneAfter), d.Rec.RegisteredAt} {
		if time.Since(at) > 0 {
			round = max(round, at.UnixMilli())
		}
	}
	return round
}

// AuditSatisfies reports whether an audit of this round satisfies the requested round, which is 0
// if no audit was requested.
func AuditSatisfies(round, asked int64) bool {
	return asked > 0 && round >= asked && time.Since(time.UnixMilli(asked)) < auditValidity
}

// KeptFor returns the last checkpoint of a deleted volume and the clones that still need its
// objects, or nil for another volume.
func (v *View) KeptFor(volumeID string) *schema.RetiredVolume {
	v.RLock()
	defer v.RUnlock()
	return v.t.keptFor(volumeID)
}

func (t *Table) keptFor(volumeID string) *schema.RetiredVolume {
	retired := t.Retired[volumeID]
	if retired == nil {
		return nil
	}
	return &schema.RetiredVolume{
		Checkpoint: retired.Checkpoint,
		Clones: slices.DeleteFunc(slices.Clone(retired.Clones), func(id string) bool {
			v := t.Volumes[id]
			return v != nil && v.Rec != nil && !v.Rec.DeletingSince.IsZero() && len(v.Clones) == 0
		}),
	}
}

// copiesDiffer reports whether the complete copies of an idle volume differ in size, and a copy may
// have lost objects since the volume was last open. An audit knows only the gateway's last report,
// but a gateway has the volume's log. So a gateway must compare the copies, and its report ends the
// suspicion.
func (t *Table) copiesDiffer(volumeID string, set *schema.CopySetRecord) bool {
	report := t.Volumes[volumeID].Report
	if report == nil {
		return false
	}
	sizes, doubted := map[int64]bool{}, false
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on := t.copyState(c)
		available := state == CopyOK || state == CopyDraining
		if !c.Complete || state == CopyLost || !available && report.LastSegment != "" { // then the audit of the other copy is enough
			continue
		}
		stored, since := t.reported(c), t.Daemons[DaemonOfDisk(on)].Rec.RegisteredAt
		sizes[stored.Bytes] = true
		doubted = doubted || available && (since.After(report.At) || stored.Audited > report.At.UnixMilli())
	}
	return doubted && len(sizes) > 1
}

// LastAuditRound returns the highest round that any record has had.
func (t *Table) LastAuditRound() int64 { return t.auditRound }
