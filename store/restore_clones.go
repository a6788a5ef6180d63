package store

import (
	"cmp"
	"context"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A clone that etcd has forgotten gets a clone record under its origin, but no volume record. So
// every rule that protects clones protects it, on older servers too, until it is adopted.

// Hold says that a volume's checkpoint keeps a snapshot for a clone.
type Hold struct {
	CloneID, SnapshotID, Snapshot string
	// OriginID is "", unless the snapshot belongs to this deleted origin of an adopted volume.
	OriginID string
}

// registerWithRetired has the deleted origins of an adopted volume kept for their other clones too,
// which may be adopted much later.
func (s *Store) registerWithRetired(ctx context.Context, holds []Hold) error {
	clones := map[string][]string{}
	for _, h := range holds {
		if h.OriginID != "" {
			clones[h.OriginID] = append(clones[h.OriginID], h.CloneID)
		}
	}
	for id, more := range clones {
		rec, entry, err := s.readRetired(ctx, id)
		if err = cmp.Or(mayAdopt(ctx), err); err != nil {
			return err
		}
		if rec == nil || rec.AllClones {
			continue
		}
		rec.Clones = slices.Compact(slices.Sorted(slices.Values(append(more, rec.Clones...))))
		tx := s.db.Begin()
		tx.If(entry.Unchanged())
		tx.Put(entry.Key, rec)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
	}
	return nil
}

// registerHolds makes the records of a volume's unknown clones match its holds.
func (s *Store) registerHolds(ctx context.Context, v *volumeEntries, l *logEntries, holds []Hold) error {
	if err := s.registerWithRetired(ctx, holds); err != nil {
		return err
	}
	for rev := l.asOf.Revision; ; {
		if err := s.view.WaitRevision(ctx, rev); err != nil {
			return err
		}
		ops, seen := s.view.holdChanges(v.id, holds)
		if len(ops) == 0 {
			return nil
		}
		tx := s.db.Begin()
		tx.If(v.volume.Unchanged(), noNewerClone(v.id, seen))
		tx.Do(ops[:min(len(ops), resultsPerTxn)]...)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		rev = tx.Revision()
	}
}

func (v *View) holdChanges(volumeID string, holds []Hold) (ops []clientv3.Op, seen int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	row := v.t.volumes[volumeID]
	if row == nil || row.rec == nil {
		return nil, v.revision
	}
	mayExist, held := v.t.mayBeStored(row.rec), map[string]bool{}
	for _, h := range holds {
		known := v.t.knowsVolume(h.CloneID)
		if h.OriginID != "" || held[h.CloneID] || !known && !mayExist(h.CloneID) {
			continue
		}
		held[h.CloneID] = true
		if c := row.clones[h.CloneID]; c == nil && !known || c != nil && c.AwaitsHold() {
			o := &VolumeOrigin{SnapshotID: h.SnapshotID, Snapshot: h.Snapshot}
			ops = append(ops, txn.Put(schema.CloneKey(volumeID, h.CloneID), newCloneRecord(o, v.t.volumeName(h.CloneID, "volume-"+h.CloneID[:8]), schema.CloneHeld)))
		}
	}
	for _, id := range v.t.unknownClones(row) {
		if !held[id] {
			ops = append(ops, clientv3.OpDelete(schema.CloneKey(volumeID, id)))
		}
	}
	return ops, v.revision
}

// mayBeStored returns a test of whether an unknown clone of a volume may have objects. A hold
// outlasts its clone until the origin has a gateway. In a folder or a bucket, the client has looked.
func (t *tables) mayBeStored(origin *schema.VolumeRecord) func(cloneID string) bool {
	unsure, stored := origin.Stores[0].URL != ClusterStore, map[string]bool{}
	for _, on := range t.diskOwners {
		disk := t.disks[on]
		unsure = unsure || disk.mod < t.restoredAt || disk.rec.Error != ""
		for _, c := range t.unlisted(on) {
			stored[c.VolumeID] = true
		}
	}
	return func(cloneID string) bool { return unsure || stored[cloneID] }
}

// predatesRestore reports whether a record of this revision has come from a backup.
func (v *View) predatesRestore(rev int64) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return rev < v.t.restoredAt
}

func (t *tables) knowsVolume(id string) bool {
	v := t.volumes[id]
	return v != nil && v.rec != nil || t.retired[id] != nil
}

// unknownClones returns the sorted IDs of a volume's clones that have yet to be adopted.
func (t *tables) unknownClones(v *volumeRow) (ids []string) {
	for id, c := range v.clones {
		if c.State == schema.CloneHeld && !t.knowsVolume(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
