package store

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// CopyAudit asks a daemon to compare a complete copy with what its volume needs. The record says that the copy has got everything; only the disk
// knows whether it still has.
type CopyAudit struct {
	CopyID string
	// Round is when the audit was asked for, in milliseconds since 1970. The daemon reports it as [StoredCopy.Audited].
	Round int64
	// Checkpoint and LastSegment are as in [VolumeReport].
	Checkpoint, LastSegment string
	// Clones are those for which a deleted volume is kept; nil for another volume.
	Clones []string
	// Prune says that these are all its clones: the daemon removes what they don't need.
	Prune bool
}

// toAudit returns the audits that are due on a daemon's disk.
func (t *tables) toAudit(daemonID string) (all []CopyAudit) {
	row := t.disks[daemonID]
	if row == nil || !row.rec.Audits {
		return nil
	}
	round := max(time.Now().UnixMilli(), t.auditRound)
	for _, stored := range row.rec.Copies {
		if t.sets[stored.VolumeID] == nil {
			continue
		}
		set := t.sets[stored.VolumeID].InGeneration(t.life)
		c := set.Find(stored.CopyID)
		a, known := t.auditOf(stored.VolumeID)
		// A copy that lacks something is audited again and again, also if it is incomplete by now: the volume may no longer need these objects.
		if c != nil && known && (stored.Missing > 0 || c.Complete && stored.Audited < max(1, t.askedRound(&set), t.pruneRound(stored.VolumeID, daemonID))) {
			a.CopyID, a.Round = stored.CopyID, round
			all = append(all, a)
		}
	}
	return all
}

// auditOf returns what a complete copy of a volume must have, or false if that is not known or is nothing.
func (t *tables) auditOf(volumeID string) (a CopyAudit, known bool) {
	if left := t.keptFor(volumeID); left != nil {
		return CopyAudit{Checkpoint: left.Checkpoint, Clones: left.Clones, Prune: t.retired[volumeID].AllClones}, len(left.Clones) > 0
	}
	v := t.volumes[volumeID]
	if v == nil || v.rec == nil || !v.rec.DeletingSince.IsZero() || v.rec.Stores[0].URL != ClusterStore { // it is only on its way there
		return a, false
	}
	if v.report != nil {
		a.Checkpoint, a.LastSegment = v.report.Checkpoint, v.report.LastSegment
	}
	return a, true
}

// askedRound returns the round in which a volume's copies have to be audited because one of them is being removed or given up; else 0.
func (t *tables) askedRound(set *schema.CopySetRecord) int64 {
	round := set.AuditRound
	for i := range set.Copies {
		if row := t.disks[t.diskOwners[set.Copies[i].DiskID]]; row != nil {
			round = max(round, row.rec.AuditRound)
		}
	}
	return round
}

// pruneAfter is how long the command that deletes a volume before its clones has to remove objects, before agents remove what is left.
const pruneAfter = 30 * time.Second

// pruneRound returns the round in which a daemon has to audit its copy of a deleted volume, which removes what no clone needs; 0 for another volume. The
// deletion may have been cut off, and the daemon may have been away when a clone was deleted.
func (t *tables) pruneRound(volumeID, daemonID string) int64 {
	left, d := t.retired[volumeID], t.daemons[daemonID]
	if left == nil || !left.AllClones || d == nil || d.rec == nil {
		return 0
	}
	var round int64
	for _, at := range []time.Time{left.DeletedAt.Add(pruneAfter), d.rec.RegisteredAt} {
		if time.Since(at) > 0 {
			round = max(round, at.UnixMilli())
		}
	}
	return round
}

// answers says whether an audit in a round counts for the round that was asked for, which is 0 if there is none.
func answers(round, asked int64) bool {
	return asked > 0 && round >= asked && time.Since(time.UnixMilli(asked)) < auditsLast
}

// KeptFor returns the last checkpoint of a deleted volume and the clones that still need its objects, or nil for another volume. A clone that is being
// deleted needs nothing, unless it has clones.
func (v *View) KeptFor(volumeID string) *RetiredVolume {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.keptFor(volumeID)
}

func (t *tables) keptFor(volumeID string) *RetiredVolume {
	left := t.retired[volumeID]
	if left == nil {
		return nil
	}
	return &RetiredVolume{Checkpoint: left.Checkpoint, Clones: slices.DeleteFunc(slices.Clone(left.Clones), func(id string) bool {
		v := t.volumes[id]
		return v != nil && v.rec != nil && !v.rec.DeletingSince.IsZero() && len(v.clones) == 0
	})}
}

// differ says whether the complete copies of an idle volume take different space, and one of them may have lost something since the volume was last open.
// An audit knows only what the gateway has reported; a gateway has the volume's log. Its report then ends the doubt.
func (t *tables) differ(volumeID string, set *schema.CopySetRecord) bool {
	report := t.volumes[volumeID].report
	if report == nil {
		return false
	}
	sizes, doubted := map[int64]bool{}, false
	for i := range set.Copies {
		c := &set.Copies[i]
		state, daemonID := t.copyState(c)
		atHand := state == CopyOK || state == CopyDraining
		if !c.Complete || state == CopyLost || !atHand && report.LastSegment != "" { // then the audit of the other copy is enough
			continue
		}
		stored, since := t.reported(c), t.daemons[daemonID].rec.RegisteredAt
		sizes[stored.Bytes] = true
		doubted = doubted || atHand && (since.After(report.At) || stored.Audited > report.At.UnixMilli())
	}
	return doubted && len(sizes) > 1
}
