package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// SnapshotOf names a snapshot of a volume, each by its ID or name.
type SnapshotOf struct{ Volume, Snapshot string }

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
type Clone struct {
	VolumeID   string
	Name       string
	SnapshotID string
	Held       bool
	Error      string // see ClonedFrom
}

func newCloneRecord(o *VolumeOrigin, name string, state schema.CloneState) schema.CloneRecord {
	return schema.CloneRecord{Header: schema.NewHeader(), Name: name, SnapshotID: o.SnapshotID, Snapshot: o.Snapshot, State: state}
}

// addClone completes the record of a clone, and adds the comparisons and writes that keep its origin
// from being deleted.
func (s *Store) addClone(ctx context.Context, tx *txn.Txn, v *volumeCreation) error {
	if err := s.view.noOlderServers(); err != nil {
		return err
	}
	parent, err := s.readForSnapshot(ctx, v.from.Volume)
	if err != nil {
		return err
	}
	if parent.rec.IsMoving() {
		return fmt.Errorf("volume %s is being moved to another store: clone it when that is done: %w", parent.rec.Name, ErrConflict)
	}
	if err := s.checkNotFlattening(ctx, tx, parent); err != nil {
		return err
	}
	from, err := parent.snapshot(v.from.Snapshot)
	if err != nil {
		return err
	}
	if err := s.mayClone(ctx, tx, parent, from); err != nil {
		return err
	}
	v.rec.SizeBytes, v.rec.Stores = from.SizeBytes, parent.rec.Stores
	v.rec.SetFormat(max(v.rec.InitialFormat, parent.rec.InitialFormat)) // it shares the origin's objects
	v.rec.Origin = &VolumeOrigin{VolumeID: parent.id, SnapshotID: from.SnapshotID, Volume: parent.rec.Name, Snapshot: from.Name}
	tx.If(parent.volume.Unchanged())
	tx.Put(schema.CloneKey(parent.id, v.id), newCloneRecord(v.rec.Origin, v.rec.Name, schema.CloneWanted))
	return nil
}

// checkNoClones returns an error if the volume has clones, and otherwise adds the comparison that no
// clone is created concurrently. l is the volume's log.
func (s *Store) checkNoClones(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries) error {
	if err := s.view.WaitRevision(ctx, l.asOf.Revision); err != nil { // otherwise the view may show deleted clones
		return err
	}
	clones, seen := s.view.Clones(v.id)
	clones = slices.DeleteFunc(clones, func(c Clone) bool { return !c.Held && c.Error != "" }) // the snapshot was never held for them
	if len(clones) > 0 {
		return fmt.Errorf("volume %s has %s, such as %s, and clones need its objects: "+
			"delete it with with_snapshots=true, or retire it; both keep the clones: %w",
			v.rec.Name, words.Count(uint64(len(clones)), "clone"), clones[0].Name, ErrConflict)
	}
	tx.If(noNewerClone(v.id, seen))
	return nil
}

// noNewerClone compares that no clone of a volume has changed since a revision.
func noNewerClone(volumeID string, seen int64) clientv3.Cmp {
	return txn.NothingNewer(schema.CloneKey(volumeID, ""), seen)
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

// taskForClone returns the hold or release that the origin's gateway must carry out for a clone, or
// nil.
func taskForClone(c *schema.CloneRecord, cloneID string) *SnapshotTask {
	t := SnapshotTask{TaskID: cloneID, SnapshotID: c.SnapshotID, Name: c.Snapshot}
	switch {
	case c.AwaitsHold():
		t.Kind = SnapshotHold
	case c.State == schema.CloneDeleted:
		t.Kind = SnapshotRelease
	default:
		return nil
	}
	return &t
}

// Clones returns the clones of the volume with this ID, sorted by name, and the revision. It
// includes deleted clones that are kept for their own clones.
func (v *View) Clones(volumeID string) (all []Clone, seen int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if row := v.t.volumes[volumeID]; row != nil {
		for id, c := range row.clones {
			if c.State != schema.CloneDeleted {
				all = append(all, Clone{VolumeID: id, Name: v.t.volumeName(id, c.Name), SnapshotID: c.SnapshotID, Held: c.State == schema.CloneHeld, Error: c.Error})
			}
		}
	}
	slices.SortFunc(all, func(a, b Clone) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.VolumeID, b.VolumeID)) })
	return all, v.revision
}

// cloneCount returns how many clones are not deleted.
func (v *volumeRow) cloneCount() (n int) {
	for _, c := range v.clones {
		if c.State != schema.CloneDeleted {
			n++
		}
	}
	return n
}

// cloneTask returns a task for one of the volume's clones, or nil. Holds precede releases.
func (v *volumeRow) cloneTask(releases bool) (next *SnapshotTask) {
	for id, c := range v.clones {
		t := taskForClone(c, id)
		if t == nil || t.Kind == SnapshotRelease && !releases {
			continue
		}
		if next = t; t.Kind == SnapshotHold {
			break
		}
	}
	return next
}

// setClone adds a clone. key is its key without the table.
func (t *tables) setClone(key string, rec *schema.CloneRecord) {
	volumeID, cloneID, _ := strings.Cut(key, "/")
	v := t.volumeRow(volumeID)
	if v.clones == nil {
		v.clones = make(map[string]*schema.CloneRecord)
	}
	v.clones[cloneID] = rec
	t.snapshotsChanged(volumeID)
}

func (t *tables) removeClone(key string) {
	volumeID, cloneID, _ := strings.Cut(key, "/")
	if v := t.volumes[volumeID]; v != nil {
		delete(v.clones, cloneID)
	}
}

// clonedFrom returns the origin of a clone, or nil for another volume.
func (t *tables) clonedFrom(id string, o *VolumeOrigin) *ClonedFrom {
	if o == nil {
		return nil
	}
	out := &ClonedFrom{VolumeOrigin: *o}
	out.Volume = t.volumeName(o.VolumeID, o.Volume)
	rec, parent := t.retired[o.VolumeID], t.volumes[o.VolumeID]
	switch {
	case rec != nil && slices.Contains(rec.Clones, id):
		out.Held, out.Retired = true, &rec.RetiredVolume
	case parent == nil || parent.rec == nil:
		out.Error = "the volume was deleted before"
	case parent.clones[id] != nil:
		c := parent.clones[id]
		out.Held, out.Error = c.State == schema.CloneHeld, c.Error
	}
	return out
}
