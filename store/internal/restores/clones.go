package restores

import (
	"cmp"
	"context"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// A clone that etcd has forgotten gets a clone record under its origin, but no volume record. So
// every rule that protects clones protects it until it is adopted.

// Hold says that a volume's checkpoint keeps a snapshot for a clone.
type Hold struct {
	CloneID, SnapshotID, Snapshot string
	// OriginID is "", unless the snapshot belongs to this deleted origin of an adopted volume.
	OriginID string
}

// registerWithRetired has the deleted origins of an adopted volume kept for their other clones too,
// which may be adopted much later.
func (s *Service) registerWithRetired(ctx context.Context, holds []Hold) error {
	clones := map[string][]string{}
	for _, h := range holds {
		if h.OriginID != "" {
			clones[h.OriginID] = append(clones[h.OriginID], h.CloneID)
		}
	}
	for id, more := range clones {
		rec, entry, err := s.ReadRetired(ctx, id)
		if err = cmp.Or(refuse.MayAdopt(ctx), err); err != nil {
			return err
		}
		if rec == nil || rec.AllClones {
			continue
		}
		rec.Clones = slices.Compact(slices.Sorted(slices.Values(append(more, rec.Clones...))))
		tx := s.DB.Begin()
		tx.If(entry.Unchanged())
		tx.Put(entry.Key, rec)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
	}
	return nil
}

// registerHolds makes the records of a volume's unknown clones match its holds.
func (s *Service) registerHolds(ctx context.Context, v *records.Volume, l *records.Log, holds []Hold) error {
	if err := s.registerWithRetired(ctx, holds); err != nil {
		return err
	}
	for rev := l.AsOf.Revision; ; {
		if err := s.view.WaitRevision(ctx, rev); err != nil {
			return err
		}
		ops, seen := s.view.holdChanges(v.ID, holds)
		if len(ops) == 0 {
			return nil
		}
		tx := s.DB.Begin()
		tx.If(v.Entry.Unchanged(), records.NoNewerClone(v.ID, seen))
		tx.Do(ops[:min(len(ops), view.ResultsPerTxn)]...)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		rev = tx.Revision()
	}
}

func (v *View) holdChanges(volumeID string, holds []Hold) (ops []clientv3.Op, seen int64) {
	v.RLock()
	defer v.RUnlock()
	row := v.t.Volumes[volumeID]
	if row == nil || row.Rec == nil {
		return nil, v.At
	}
	mayExist, held := v.t.copies.MayBeStored(row.Rec), map[string]bool{}
	for _, h := range holds {
		known := v.t.knowsVolume(h.CloneID)
		if h.OriginID != "" || held[h.CloneID] || !known && !mayExist(h.CloneID) {
			continue
		}
		held[h.CloneID] = true
		if c := row.Clones[h.CloneID]; c == nil && !known || c != nil && c.AwaitsHold() {
			o := &schema.VolumeOrigin{SnapshotID: h.SnapshotID, Snapshot: h.Snapshot}
			ops = append(ops, txn.Put(schema.CloneKey(volumeID, h.CloneID),
				view.NewCloneRecord(o, v.t.VolumeName(h.CloneID, "volume-"+h.CloneID[:8]), schema.CloneHeld)))
		}
	}
	for _, id := range v.t.unknownClones(row) {
		if !held[id] {
			ops = append(ops, clientv3.OpDelete(schema.CloneKey(volumeID, id)))
		}
	}
	return ops, v.At
}

func (t *Table) knowsVolume(id string) bool {
	v := t.Volumes[id]
	return v != nil && v.Rec != nil || t.Retired[id] != nil
}

// unknownClones returns the sorted IDs of a volume's clones that have yet to be adopted.
func (t *Table) unknownClones(v *view.VolumeRow) (ids []string) {
	for id, c := range v.Clones {
		if c.State == schema.CloneHeld && !t.knowsVolume(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
