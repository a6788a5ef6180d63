package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// ChangeCopiesRequest changes a volume's copies on behalf of its gateway. Without a change it only
// asks for them.
type ChangeCopiesRequest struct {
	// Writer is the writer of the volume's log; its Log field is not used. Without a WriterID, the
	// client is not the gateway, and can change only the copies of a deleted volume.
	Writer records.WriterRef
	// Number is the number of the copy set on which the change is based.
	Number int64
	// The changes are made in this order, all or none. Add places another copy.
	Adopt, Incomplete, Complete, Remove []string
	Add                                 bool
	// Unlisted asks for the copies that daemons have reported, if the cluster does not know the
	// volume.
	Unlisted bool

	// Part is the part to which Number and the changes apply; "" for the first part.
	Part string
	// Create places Part as a new part, but not on FullDisks. Abandon gives Part up, with its objects. Either replaces the changes above.
	Create, Abandon bool
	FullDisks       []string
	// Parts are the further parts that the gateway knows. They are added if a restored etcd lacks them.
	Parts []string
	// Discover adds the parts that daemons have reported, and that have no complete copy. It is for a recovery.
	// Without other changes, it also adds the reported copies of a first part that has no complete copy.
	Discover bool
}

func (r *ChangeCopiesRequest) changes() bool {
	return r.Add || r.Create || r.Abandon || r.Discover || len(r.Parts)+len(r.Adopt)+len(r.Incomplete)+len(r.Complete)+len(r.Remove) > 0
}

func (r *ChangeCopiesRequest) check() error {
	for _, f := range []struct {
		name string
		ids  []string
	}{{"adopt", r.Adopt}, {"incomplete", r.Incomplete}, {"complete", r.Complete}, {"remove", r.Remove}} {
		if len(f.ids) > MaxCopies {
			return refuse.Invalid(f.name, "must be at most %d, not %d", MaxCopies, len(f.ids))
		}
		for _, id := range f.ids {
			if err := refuse.CheckUUID(f.name, id); err != nil {
				return err
			}
		}
	}
	return cmp.Or(r.checkParts(), refuse.CheckClientKey(r.Writer.ClientKey))
}

// copyChange accumulates a change of a copy set.
type copyChange struct {
	record         *schema.CopySetRecord // with all parts
	set            *schema.CopySetRecord // of the part that changes
	removed, added []schema.CopyRecord
	details        []string // for the journal entry
	noDisk         string
	guard          PlaceGuard
}

// apply makes all changes except for the new copy. adopted has the copies that were found.
func (c *copyChange) apply(r *ChangeCopiesRequest, adopted []schema.CopyRecord) error {
	before := c.set.CompleteCopies()
	tell := func(what string, cs ...schema.CopyRecord) { c.details = append(c.details, what+" "+DescribeCopies(cs)) }
	for _, a := range adopted {
		c.set.Copies = append(c.set.Copies, a)
		tell("found again:", a)
	}
	for _, step := range []struct {
		ids      []string
		complete bool
		what     string
	}{{r.Incomplete, false, "incomplete:"}, {r.Complete, true, "complete:"}} {
		for _, id := range step.ids {
			one := c.set.Find(id)
			if one == nil {
				return fmt.Errorf("copy %s is not in the volume's list: %w", id, refuse.ErrConflict)
			}
			if one.Complete != step.complete {
				tell(step.what, *one)
			}
			one.Complete = step.complete
		}
	}
	for _, id := range r.Remove {
		one := c.set.Find(id)
		if one == nil {
			return fmt.Errorf("copy %s is not in the volume's list: %w", id, refuse.ErrConflict)
		}
		tell("removed:", *one)
		c.removed = append(c.removed, *one)
		c.set.Copies = slices.DeleteFunc(c.set.Copies, func(o schema.CopyRecord) bool { return o.CopyID == id })
	}
	if c.set.CompleteCopies() == 0 && (before > 0 || len(c.removed) > 0) {
		return fmt.Errorf("no complete copy of the volume would remain: %w", refuse.ErrConflict)
	}
	return nil
}

// tryChangeCopies makes the change. The transaction compares the log and the set already.
func (s *Service) tryChangeCopies(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, rec *schema.CopySetRecord,
	r *ChangeCopiesRequest,
) (*copyChange, error) {
	c := &copyChange{record: new(rec.InGeneration(rec.Generation)), set: rec.Part(r.Part)}
	if !r.Create && (r.Number != c.set.Number || r.Part != partid.First && rec.FindPart(r.Part) == nil) {
		return nil, fmt.Errorf("the list of copies of volume %s has the number %d now, not %d: %w", v.Rec.Name,
			c.set.Number, r.Number, refuse.ErrConflict)
	}
	err := c.keepParts(s.view, v.ID, r)
	switch {
	case err != nil:
	case r.Create:
		if err = s.view.WaitRevision(ctx, l.AsOf.Revision); err == nil {
			err = c.createPart(s.view, v.ID, r)
		}
	case r.Abandon:
		c.abandonPart(c.set)
	default:
		err = s.changeSet(ctx, tx, v, l, c, r)
	}
	switch {
	case err != nil:
		return nil, err
	case len(c.details) == 0 && len(r.Incomplete) == 0:
		return c, nil
	}
	return s.commitCopies(ctx, tx, v, l, c)
}

// changeSet changes the copies of one part.
func (s *Service) changeSet(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, c *copyChange, r *ChangeCopiesRequest,
) error {
	c.added = s.view.findCopies(v.ID, c.set, r.Adopt)
	if r.Discover && r.Part == partid.First && len(r.Adopt)+len(r.Complete) == 0 && c.set.CompleteCopies() == 0 {
		c.added = s.view.laterCopies(v.ID, c.set)
	}
	if err := c.apply(r, c.added); err != nil {
		return err
	}
	if len(c.removed) > 0 && len(r.Complete) == 0 { // a recovery abandons unreadable copies
		if err := s.auditBeforeRemoval(ctx, tx, v, c.record, c.set); err != nil {
			return err
		}
	}
	err := c.add(s.view, r, l)
	if len(c.details) > 0 || len(r.Incomplete) > 0 {
		c.set.Number++
		c.record.SetPart(c.set)
	}
	return err
}

func (s *Service) commitCopies(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, c *copyChange,
) (*copyChange, error) {
	exist, err := s.Remaining(ctx, tx, c.added)
	if err != nil || len(exist) < len(c.added) { // the view still shows a daemon that was deleted
		return nil, cmp.Or(err, txn.ErrAgain)
	}
	if err := s.discard(ctx, tx, v.ID, c.removed); err != nil {
		return nil, err
	}
	tx.Put(schema.PrefixCopies+v.ID, c.record)
	c.guard.Add(tx)
	if len(c.details) > 0 {
		tx.Journal(s.EntryOfLog(l, schema.JournalEntry{
			Kind: schema.JournalVolumeCopies, Volume: v.Rec.Name, Detail: strings.Join(c.details, "; "),
		}))
	}
	if err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// add places another copy if the request asks for it. If no disk is eligible, the other changes are
// still made.
func (c *copyChange) add(v *View, r *ChangeCopiesRequest, l *records.Log) error {
	if !r.Add {
		return nil
	}
	if n := len(c.set.Copies); n >= c.set.Most() {
		c.noDisk = fmt.Sprintf("the volume has %d copies: remove one first", n)
		return nil
	}
	replicas := make([]string, len(l.Rec.Replicas))
	for i := range replicas {
		replicas[i] = l.Rec.Replicas[i].DaemonID
	}
	added, guard, err := v.PlaceCopies(c.set, 1, PlacementHints{Prefer: replicas})
	if e, ok := errors.AsType[*NoDiskError](err); ok {
		c.noDisk = e.Error()
		return nil
	}
	if err != nil {
		return err
	}
	c.added, c.guard, c.details = append(c.added, added...), guard, append(c.details, "added: "+DescribeCopies(added))
	return nil
}

// laterCopies returns the reported copies of a first part that its restored set lacks, and has room for.
func (v *View) laterCopies(volumeID string, set *schema.CopySetRecord) []schema.CopyRecord {
	found := slices.DeleteFunc(v.UnlistedOf(volumeID), func(c schema.CopyRecord) bool {
		return partid.Of(c.CopyID) != partid.First || set.Find(c.CopyID) != nil
	})
	return found[:min(len(found), max(0, MaxCopies-len(set.Copies)))]
}

// findCopies returns the requested copies that a daemon has reported for this volume, and that are
// neither in the set nor marked for removal.
func (v *View) findCopies(volumeID string, set *schema.CopySetRecord, ids []string) (found []schema.CopyRecord) {
	if len(ids) == 0 {
		return nil
	}
	v.RLock()
	defer v.RUnlock()
	for diskID, on := range v.t.diskOwners {
		row := v.t.Disks[on]
		for _, id := range ids {
			_, removed := v.t.unneeded[DaemonOfDisk(on)][id]
			if c := row.Copies[id]; c != nil && c.VolumeID == volumeID && !removed && set.Find(id) == nil {
				found = append(found, schema.CopyRecord{CopyID: id, DaemonID: DaemonOfDisk(on), DiskID: diskID})
			}
		}
	}
	return found
}
