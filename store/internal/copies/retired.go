package copies

import (
	"context"
	"errors"
	"fmt"
	"slices"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// retiredCopiesFor is copiesFor for a volume that was deleted before its clones. Such a volume has
// no gateway, so its copies are changed without a writer, or by the writer of a clone.
// mayRepairRetired checks the caller's rights.
func (s *Service) retiredCopiesFor(
	ctx context.Context, tx *txn.Txn, id string, r *ChangeCopiesRequest, use *copyUse,
) (*copyChange, error) {
	retired := txn.At[schema.RetiredRecord](schema.PrefixRetired + id)
	stored := txn.At[schema.CopySetRecord](schema.PrefixCopies + id)
	at, err := s.DB.Load(ctx, retired, stored)
	if err != nil {
		return nil, err
	}
	if !retired.Exists() || !stored.Exists() {
		return nil, fmt.Errorf("volume %s: %w", id, refuse.ErrNotFound)
	}
	if use.ident, err = s.Rollback.IdentityIn(ctx, at); err != nil {
		return nil, err
	}
	use.volumeID, use.origin, use.write = id, retired.Rec.Origin, true
	use.owners = use.ownersAt(retired.Entry, stored.Rec.Owner, stored.Rec.Groups)
	set := stored.Rec.InGeneration(use.ident.Generation)
	// Without a clone's log, the transaction compares the retired record instead of a log record.
	l := &records.Log{Entry: retired.Entry}
	if r.Writer.WriterID == "" {
		err = s.mayRepairRetired(ctx, id, &retired.Rec, &set, false)
	} else if l, err = s.cloneLogOf(ctx, id, &retired.Rec, r.Writer); err == nil {
		err = s.mayRepairRetired(ctx, id, &retired.Rec, &set, l.Rec.IsRecovering())
	}
	if err != nil {
		return nil, err
	}
	if !r.changes() {
		found := s.view.movedCopies(id, &set)
		if len(found) == 0 {
			return &copyChange{record: &set}, nil
		}
		first := slices.DeleteFunc(found, func(id string) bool { return partid.Of(id) != partid.First || set.CompleteCopies() > 0 })
		r = &ChangeCopiesRequest{
			Writer: r.Writer, Number: set.Number, Adopt: first[:min(len(first), set.Most())], Discover: true,
		}
	}
	tx.If(l.Entry.Unchanged(), stored.Unchanged())
	return s.tryChangeCopies(ctx, tx, &records.Volume{ID: id, Rec: schema.VolumeRecord{Name: retired.Rec.Name}}, l,
		&set, r)
}

// movedCopies returns the reported copies of a deleted volume that are not in its copy set, if no
// copy is known to be complete. After a restore of etcd, all copies may have moved since the
// backup, and no log names them.
func (v *View) movedCopies(id string, set *schema.CopySetRecord) (ids []string) {
	if set.KnowsCompleteCopies() {
		return nil
	}
	v.RLock()
	defer v.RUnlock()
	for _, on := range v.t.diskOwners {
		for _, c := range v.t.unlisted(on) {
			if c.VolumeID == id && set.Find(c.CopyID) == nil {
				ids = append(ids, c.CopyID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// cloneServedBy returns the log of the volume that this writer serves, if that volume descends from
// the deleted volume; otherwise "".
func (v *View) cloneServedBy(retiredID, writerID string) string {
	v.RLock()
	defer v.RUnlock()
	seen := map[string]bool{retiredID: true}
	for next := []string{retiredID}; len(next) > 0; next = next[1:] {
		retired := v.t.Retired[next[0]]
		if retired == nil {
			continue
		}
		for _, id := range retired.Clones {
			if vol := v.t.Volumes[id]; vol != nil && vol.Rec != nil {
				if l := v.t.Logs[vol.Rec.LogID]; l != nil && l.Rec.Writer != nil && l.Rec.Writer.WriterID == writerID {
					return vol.Rec.LogID
				}
			}
			if !seen[id] {
				seen[id], next = true, append(next, id)
			}
		}
	}
	return ""
}

// cloneLogOf returns the log of the clone of a deleted volume that the caller serves as this
// writer.
func (s *Service) cloneLogOf(
	ctx context.Context, id string, retired *schema.RetiredRecord, w records.WriterRef,
) (*records.Log, error) {
	clone := s.view.cloneServedBy(id, w.WriterID)
	if clone == "" {
		return nil, fmt.Errorf("volume %s was deleted, and this gateway serves none of its clones: %w", retired.Name,
			refuse.ErrNotFound)
	}
	l, err := s.ReadLog(ctx, clone)
	if err != nil {
		return nil, err
	}
	return l, errors.Join(s.MayWrite(ctx, l, l.Rec.IsRecovering()), l.CheckWriter(w))
}

// mayRepairRetired returns an error unless the caller may read and change all copies of a deleted
// volume. Its last owners may, and so may a daemon that holds a copy or has opened a clone for
// repair. Owning a clone gives no such right, because other clients' clones need the same objects.
func (s *Service) mayRepairRetired(
	ctx context.Context, id string, retired *schema.RetiredRecord, set *schema.CopySetRecord, repairsClone bool,
) error {
	p, ok := caller.In(ctx)
	former := schema.LogRecord{Owner: set.Owner, Groups: set.Groups}
	if !ok || records.IsOwnedBy(&former, p) ||
		p.Is(caller.RoleDaemon) && (repairsClone || s.view.isHolder(id, set, p.Name)) {
		return nil
	}
	return fmt.Errorf("%w: volume %s was deleted; %s is not one of its last owners, "+
		"nor a daemon with one of its copies", refuse.ErrForeignLog, retired.Name, p)
}

// isHolder reports whether a daemon whose ID is bound to this name has a copy of a deleted volume.
func (v *View) isHolder(id string, set *schema.CopySetRecord, name string) bool {
	v.RLock()
	defer v.RUnlock()
	for diskID, on := range v.t.diskOwners {
		if d := v.t.Daemons[DaemonOfDisk(on)]; d == nil || d.Rec == nil || !d.Rec.IsBoundTo(name) {
			continue
		}
		listed := slices.ContainsFunc(set.AllCopies(), func(c schema.CopyRecord) bool { return c.DiskID == diskID })
		if listed || set.CompleteCopies() == 0 && slices.ContainsFunc(v.t.unlisted(on), func(c schema.StoredCopy) bool {
			return c.VolumeID == id
		}) {
			return true
		}
	}
	return false
}

// retiredToRepair returns the deleted volumes whose copies the daemon must repair or move. Their
// repair must not depend on their clones: a clone's gateway may lack the rights, and its owner can
// prevent agents from opening it.
func (t *Table) retiredToRepair(on, diskID string) (ids []string) {
	for id := range t.OnDisk[diskID] {
		if set := t.retiredSet(id); set != nil && t.repairDisk(set) == on && t.somePartNeedsGateway(id, false) {
			ids = append(ids, id)
		}
	}
	for _, c := range t.unlisted(on) { // see movedCopies
		if set := t.retiredSet(c.VolumeID); set != nil && set.CompleteCopies() == 0 && t.repairDisk(set) == "" {
			ids = append(ids, c.VolumeID)
		}
	}
	return ids
}

// retiredSet returns the copies of a volume that was deleted before its clones, or nil for another
// volume.
func (t *Table) retiredSet(id string) *schema.CopySetRecord {
	if t.Retired[id] == nil || t.Sets[id] == nil {
		return nil
	}
	return new(t.Sets[id].InGeneration(t.Generation))
}
