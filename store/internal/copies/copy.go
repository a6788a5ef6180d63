package copies

import (
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/redundancy"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

const (
	// MaxCopies is the maximum number of copies of any volume, including copies that are being added.
	MaxCopies = 2*schema.MaxWanted - 1
)

// CopyState says whether a copy can be used.
type CopyState string

// The states of a copy. Only CopyLost is permanent: the copy's daemon was deleted, or now has a
// different disk.
const (
	CopyOK       CopyState = "ok"
	CopyDraining CopyState = "draining"
	CopyDown     CopyState = "down"
	CopyFailed   CopyState = "failed"
	CopyLost     CopyState = "lost"
)

// VolumeCopy is a copy of a volume's objects on a daemon's disk.
type VolumeCopy struct {
	CopyID, VolumeID string
	DaemonID, DiskID string
	// DiskNumber is [DaemonDisk.Number].
	DiskNumber int
	// Complete says that it has all objects that the volume needs.
	Complete bool
	// Retired says that its volume was deleted before its clones.
	Retired bool
	State   CopyState
	// Counts says that the copy is complete and available, lacks no object, and is not misplaced.
	Counts bool
	// Misplaced says which rule of placement the copy breaks, as in "shares the rack a with d1"; "" if none.
	Misplaced string
	// Away is for how long this server has seen the daemon down, or its disk failing.
	Away time.Duration
	// Postponed says that the copy is not rebuilt elsewhere, however long it is away, because of a maintenance.
	Postponed bool
	// Bytes, Damaged and Missing are as in the daemon's last report.
	Bytes            int64
	Damaged, Missing int
	// Address and Dir are those of the disk.
	Address, Dir string
}

// copyState returns the state of a copy, whatever the other copies are, and the name of its disk.
func (t *Table) copyState(c *schema.CopyRecord) (CopyState, string) {
	state, on, _ := t.stateAndRow(c)
	return state, on
}

// stateAndRow is copyState with the disk's row, which is nil for a lost copy.
func (t *Table) stateAndRow(c *schema.CopyRecord) (CopyState, string, *DiskRow) {
	holder := t.diskOwners[c.DiskID]
	d, row := t.Daemons[DaemonOfDisk(holder)], t.Disks[holder]
	switch {
	case d == nil || d.Rec == nil || row == nil:
		return CopyLost, c.DaemonID, nil
	case d.Live == nil, !row.isOfferedBy(d) && t.leadingDisk(DaemonOfDisk(holder)) != "": // it runs without this disk
		return CopyDown, holder, row
	case !row.isOfferedBy(d) || row.Rec.Error != "", isCopyMissing(c, row):
		return CopyFailed, holder, row
	case d.Rec.Draining, row.Rec.Draining, slices.Contains(row.Rec.Leaving, c.CopyID), t.CopyMoves[c.CopyID] != nil:
		return CopyDraining, holder, row
	}
	return CopyOK, holder, row
}

// isCopyMissing reports whether the disk's last report omits the copy although the report is newer
// than the copy's completion.
func isCopyMissing(c *schema.CopyRecord, row *DiskRow) bool {
	return c.Complete && c.SetRevision > 0 && row.mod > c.SetRevision && row.Copies[c.CopyID] == nil
}

// reported returns the daemon's last report about the copy; zero if there is no report.
func (t *Table) reported(c *schema.CopyRecord) schema.StoredCopy {
	if row := t.Disks[t.diskOwners[c.DiskID]]; row != nil && row.Copies[c.CopyID] != nil {
		return *row.Copies[c.CopyID]
	}
	return schema.StoredCopy{}
}

// isRepairable reports whether the copy's daemon has reported damaged objects, or missing objects
// that another available copy may have.
func (t *Table) isRepairable(set *schema.CopySetRecord, c *schema.CopyRecord) bool {
	stored := t.reported(c)
	return stored.Damaged > stored.Missing || stored.Missing > 0 && slices.ContainsFunc(set.Copies, func(o schema.CopyRecord) bool {
		state, _ := t.copyState(&o)
		return (state == CopyOK || state == CopyDraining) && t.reported(&o).MissingSum != stored.MissingSum
	})
}

// PublicCopies returns the public form of a volume's copies. set may be newer than the view's.
func (t *Table) PublicCopies(volumeID string, set *schema.CopySetRecord) []VolumeCopy {
	out, rules, facts := make([]VolumeCopy, len(set.Copies)), rulesOf(set), t.factsOf(nil, set, nil)
	a := redundancy.Of(rules, facts)
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on := t.stateIn(set, &a, i)
		out[i] = VolumeCopy{
			CopyID: c.CopyID, VolumeID: volumeID, DaemonID: DaemonOfDisk(on), DiskID: c.DiskID, Complete: c.Complete,
			State: state,
		}
		out[i].Retired, out[i].Counts = t.Retired[volumeID] != nil, a.Independent.Has(i)
		out[i].Misplaced, out[i].Postponed = whyMisplaced(&rules, facts, &a, i), t.isCopyPostponed(set, i)
		if state == CopyLost {
			continue
		}
		row := t.Disks[on]
		if t.hasSeveralDisks(out[i].DaemonID) {
			_, out[i].DiskNumber = SplitDiskName(on)
		}
		out[i].Address, out[i].Dir, out[i].Away = row.Rec.Address, row.Rec.Dir, t.FailingFor(on)
		if stored := row.Copies[c.CopyID]; stored != nil {
			out[i].Bytes, out[i].Damaged, out[i].Missing = stored.Bytes, stored.Damaged, stored.Missing
		}
	}
	return out
}

// VolumeCopies returns the public form of the copies of a volume's weakest part, or nil.
func (t *Table) VolumeCopies(volumeID string) []VolumeCopy {
	set := t.weakestSet(volumeID)
	if set == nil {
		return nil
	}
	return t.PublicCopies(volumeID, set)
}

// VolumeCopies is that of the table.
func (v *View) VolumeCopies(volumeID string) []VolumeCopy {
	v.RLock()
	defer v.RUnlock()
	return v.t.VolumeCopies(volumeID)
}

// CopyHolders returns the daemons with a copy of the volume that a log belongs to.
func (t *Table) CopyHolders(logID string, rec *schema.LogRecord) (ids []string) {
	id := view.VolumeOfLogName(rec.Name)
	if t.VolumeNameOf(logID, rec.Name) == "" {
		return nil
	}
	return t.HoldersOfVolume(id)
}

// HoldersOfVolume returns the daemons with a copy of any part of a volume.
func (t *Table) HoldersOfVolume(id string) (ids []string) {
	for _, set := range t.SetsOf(id) {
		for i := range set.Copies {
			if state, on := t.copyState(&set.Copies[i]); state != CopyLost && !slices.Contains(ids, DaemonOfDisk(on)) {
				ids = append(ids, DaemonOfDisk(on))
			}
		}
	}
	return ids
}

// CopyHolders returns those of these daemons whose IDs may be bound to a certificate's name.
func (v *View) CopyHolders(logID string, rec *schema.LogRecord, name string) []string {
	v.RLock()
	defer v.RUnlock()
	ids := v.t.CopyHolders(logID, rec)
	if len(ids) > MaxCopies { // one transaction can't read all of their records
		ids = slices.DeleteFunc(ids, func(id string) bool { return !v.t.Daemons[id].Rec.IsBoundTo(name) })
	}
	return ids[:min(len(ids), MaxCopies)]
}

// DescribeCopies names the copies and their daemons in one line.
func DescribeCopies(cs []schema.CopyRecord) string {
	text := ""
	for i, c := range cs {
		if i > 0 {
			text += ", "
		}
		text += fmt.Sprintf("on %s (copy %.8s)", c.DaemonID, c.CopyID)
	}
	return text
}
