package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// SnapshotOf names a snapshot of a volume, each by its ID or name.
type SnapshotOf = view.SnapshotOf

// VolumeOrigin is the snapshot from which a clone was created, with the names at that time.
type VolumeOrigin = schema.VolumeOrigin

// ClonedFrom is the origin of a clone, and whether the origin's gateway holds the snapshot for the
// clone.
type ClonedFrom struct {
	VolumeOrigin
	Held  bool
	Error string // why the hold failed; "" if it succeeded or has not been tried
	// Retired is nil while the origin volume exists.
	Retired *RetiredVolume
}

// Clone is a clone as it is registered with its origin.
type Clone = view.Clone

// addClone completes the record of a clone, and adds the comparisons and writes that keep its origin
// from being deleted.
func (s *Store) addClone(ctx context.Context, tx *txn.Txn, v *volumeCreation) error {
	parent, err := s.records.ReadForSnapshot(ctx, v.from.Volume)
	if err != nil {
		return err
	}
	if parent.Rec.IsMoving() {
		return fmt.Errorf("volume %s is being moved to another store: clone it when that is done: %w", parent.Rec.Name,
			ErrConflict)
	}
	if err := s.jobs.CheckNotFlattening(ctx, tx, parent); err != nil {
		return err
	}
	from, err := parent.Snapshot(v.from.Snapshot)
	if err != nil {
		return err
	}
	if err := s.mayClone(ctx, tx, parent, from); err != nil {
		return err
	}
	if err := v.checkInheritance(parent); err != nil {
		return err
	}
	v.rec.PartlyPlain = parent.Rec.PartlyPlain
	if v.rec.Keys != nil && parent.Rec.Keys == nil {
		v.rec.PartlyPlain = new(true)
	}
	v.rec.SizeBytes, v.rec.Stores = from.SizeBytes, parent.Rec.Stores
	v.rec.Compress, v.rec.Compressed = parent.Rec.Compress, parent.Rec.Compressed
	v.rec.Origin = &VolumeOrigin{
		VolumeID: parent.ID, SnapshotID: from.SnapshotID, Volume: parent.Rec.Name, Snapshot: from.Name,
	}
	tx.If(parent.Entry.Unchanged())
	tx.Put(schema.CloneKey(parent.ID, v.id), view.NewCloneRecord(v.rec.Origin, v.rec.Name, schema.CloneWanted))
	return nil
}

// applyCloneResult returns the write that records the result of a hold or a release, and false if
// the result changes nothing.
func applyCloneResult(c schema.CloneRecord, key string, r *SnapshotTaskResult) (clientv3.Op, bool) {
	switch {
	case r.Kind == SnapshotHold && c.State == schema.CloneWanted && r.Error == "":
		c.State, c.Error = schema.CloneHeld, ""
	case r.Kind == SnapshotHold && c.State == schema.CloneWanted:
		c.Error = r.Error
	case r.Kind == SnapshotRelease && c.State == schema.CloneDeleted && r.Error == "":
		return clientv3.OpDelete(key), true
	default:
		return clientv3.Op{}, false
	}
	return txn.Put(key, c), true
}

// Clones returns the clones of the volume with this ID, sorted by name, and the revision. It
// includes deleted clones that are kept for their own clones.
func (v *View) Clones(volumeID string) (all []Clone, seen int64) {
	return v.core.Clones(volumeID)
}

// setClone adds a clone. key is its key without the table.
func (t *tables) setClone(key string, rec *schema.CloneRecord) {
	volumeID, cloneID, _ := strings.Cut(key, "/")
	v := t.volumeRow(volumeID)
	if v.Clones == nil {
		v.Clones = make(map[string]*schema.CloneRecord)
	}
	v.Clones[cloneID] = rec
	t.Wake(volumeID)
}

func (t *tables) removeClone(key string) {
	volumeID, cloneID, _ := strings.Cut(key, "/")
	if v := t.Volumes[volumeID]; v != nil {
		delete(v.Clones, cloneID)
	}
}

// clonedFrom returns the origin of a clone, or nil for another volume.
func (t *tables) clonedFrom(id string, o *VolumeOrigin) *ClonedFrom {
	if o == nil {
		return nil
	}
	out := &ClonedFrom{VolumeOrigin: *o}
	out.Volume = t.VolumeName(o.VolumeID, o.Volume)
	rec, parent := t.Retired[o.VolumeID], t.Volumes[o.VolumeID]
	switch {
	case rec != nil && slices.Contains(rec.Clones, id):
		out.Held, out.Retired = true, &rec.RetiredVolume
	case parent == nil || parent.Rec == nil:
		out.Error = "the volume was deleted before"
	case parent.Clones[id] != nil:
		c := parent.Clones[id]
		out.Held, out.Error = c.State == schema.CloneHeld, c.Error
	}
	return out
}
