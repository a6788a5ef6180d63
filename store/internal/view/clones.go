package view

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
)

// OriginOf returns the snapshot from which a volume was cloned, or nil. The volume may have been
// deleted before its clones.
func (t *Tables) OriginOf(volumeID string) *schema.VolumeOrigin {
	if v := t.Volumes[volumeID]; v != nil && v.Rec != nil {
		return v.Rec.Origin
	}
	if retired := t.Retired[volumeID]; retired != nil {
		return retired.Origin
	}
	return nil
}

// SnapshotOf names a snapshot of a volume, each by its ID or name.
type SnapshotOf struct{ Volume, Snapshot string }

// Clone is a clone as it is registered with its origin.
type Clone struct {
	VolumeID   string
	Name       string
	SnapshotID string
	Held       bool
	Error      string // see ClonedFrom
}

// NewCloneRecord returns the record that a clone has under its origin.
func NewCloneRecord(o *schema.VolumeOrigin, name string, state schema.CloneState) schema.CloneRecord {
	return schema.CloneRecord{Header: schema.NewHeader(), Name: name, SnapshotID: o.SnapshotID, Snapshot: o.Snapshot, State: state}
}

// taskForClone returns the hold or release that the origin's gateway must carry out for a clone, or
// nil.
func taskForClone(c *schema.CloneRecord, cloneID string) *schema.SnapshotTask {
	t := schema.SnapshotTask{TaskID: cloneID, SnapshotID: c.SnapshotID, Name: c.Snapshot}
	switch {
	case c.AwaitsHold():
		t.Kind = schema.SnapshotHold
	case c.State == schema.CloneDeleted:
		t.Kind = schema.SnapshotRelease
	default:
		return nil
	}
	return &t
}

// Clones returns the clones of the volume with this ID, sorted by name, and the revision.
func (v *View) Clones(volumeID string) (all []Clone, seen int64) {
	v.RLock()
	defer v.RUnlock()
	if row := v.Tables.Volumes[volumeID]; row != nil {
		for id, c := range row.Clones {
			if c.State != schema.CloneDeleted {
				all = append(all, Clone{
					VolumeID: id, Name: v.Tables.VolumeName(id, c.Name), SnapshotID: c.SnapshotID,
					Held: c.State == schema.CloneHeld, Error: c.Error,
				})
			}
		}
	}
	slices.SortFunc(all, func(a, b Clone) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.VolumeID, b.VolumeID)) })
	return all, v.At
}

// CloneCount returns how many clones are not deleted.
func (v *VolumeRow) CloneCount() (n int) {
	for _, c := range v.Clones {
		if c.State != schema.CloneDeleted {
			n++
		}
	}
	return n
}

// CloneTask returns a task for one of the volume's clones, or nil. Holds precede releases.
func (v *VolumeRow) CloneTask(releases bool) (next *schema.SnapshotTask) {
	for id, c := range v.Clones {
		t := taskForClone(c, id)
		if t == nil || t.Kind == schema.SnapshotRelease && !releases {
			continue
		}
		if next = t; t.Kind == schema.SnapshotHold {
			break
		}
	}
	return next
}

// CommandName is the writer's name of a command that opens a volume, in all releases.
const CommandName = "volume command"

// IsDeleting reports whether the volume's writer is about to delete a snapshot, or a client has
// asked for that.
func (v *VolumeRow) IsDeleting(snapshotID string) bool {
	for _, task := range v.Tasks {
		if task.Rec.Kind == schema.SnapshotDelete && task.Rec.SnapshotID == snapshotID && task.Rec.Result == nil {
			return true
		}
	}
	return slices.Contains(v.Deleting, snapshotID)
}

// UrgentHold returns the task for a waiting clone whose snapshot is about to be deleted, or nil.
func (v *VolumeRow) UrgentHold() *schema.SnapshotTask {
	for id, c := range v.Clones {
		if c.AwaitsHold() && v.IsDeleting(c.SnapshotID) {
			return taskForClone(c, id)
		}
	}
	return nil
}

// VolumeWriter returns the writer of a volume's log, or nil.
func (t *Tables) VolumeWriter(id string) *schema.WriterRecord {
	if l := t.VolumeLog(id); l != nil && l.Writer != nil {
		return l.Writer.Rec
	}
	return nil
}

// OriginIDs returns the IDs of a volume's origins, the nearest first.
func (t *Tables) OriginIDs(id string) (ids []string) {
	for o := t.OriginOf(id); o != nil && !slices.Contains(ids, o.VolumeID); o = t.OriginOf(o.VolumeID) {
		ids = append(ids, o.VolumeID)
	}
	return ids
}

// IsServed reports whether a gateway has the volume's lease.
func (t *Tables) IsServed(id string) bool {
	w := t.VolumeWriter(id)
	return w != nil && !w.Recovering
}
