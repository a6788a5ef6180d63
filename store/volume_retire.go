package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// RetiredVolume describes a volume that was deleted while it had clones. The objects that the
// clones need remain in its store.
type RetiredVolume = schema.RetiredVolume

// RetireVolume deletes a volume that has clones, with its log and its name. The objects that the
// clones need remain in the store; see [Store.DropOrigin]. The call may be repeated with the
// volume's ID. ifMatch is the ModRevision that the volume must have, or 0.
//
// Errors: those of DeleteLog; ErrConflict if the volume has no clones, or its gateway does not yet
// hold the snapshot of some clone.
func (s *Store) RetireVolume(ctx context.Context, idOrName string, ifMatch int64) (*RetiredVolume, error) {
	call, cancel := s.db.Deadline(ctx)
	defer cancel()
	if refuse.IsUUID(idOrName) {
		if rec, _, err := s.records.ReadRetired(call, idOrName); err != nil || rec != nil {
			return retiredOf(rec), err
		}
	}
	v, err := s.records.ReadVolume(call, idOrName)
	if err != nil {
		return nil, err
	}
	id := v.ID // only once: another volume may take the name before a retry
	var rec *schema.RetiredRecord
	err = s.runDisplacing(ctx, "delete volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, id)
		if err != nil {
			return err
		}
		if ifMatch != 0 && ifMatch != v.Entry.ModRevision {
			return fmt.Errorf("volume %s was changed: %w", v.Rec.Name, ErrPrecondition)
		}
		end := &volumeDeletion{Volume: v}
		if rec, err = s.keepForClones(ctx, tx, end); err != nil {
			return err
		}
		return s.tryDeleteLog(ctx, tx, v.Rec.LogID, 0, end)
	})
	if err != nil {
		return nil, err
	}
	return retiredOf(rec), nil
}

func retiredOf(rec *schema.RetiredRecord) *RetiredVolume {
	if rec == nil {
		return nil
	}
	return &rec.RetiredVolume
}

// keepForClones completes the deletion of a volume whose objects remain for its clones, and returns
// the retired record.
func (s *Store) keepForClones(ctx context.Context, tx *txn.Txn, end *volumeDeletion) (*schema.RetiredRecord, error) {
	v := end.Volume
	if !v.Rec.DeletingSince.IsZero() {
		return nil, fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, ErrConflict)
	}
	stored := txn.At[schema.CopySetRecord](schema.PrefixCopies + v.ID)
	report := txn.At[schema.VolumeReportRecord](schema.PrefixVolumeReports + v.ID)
	l, err := s.records.ReadLog(ctx, v.Rec.LogID, report, stored)
	if err != nil {
		return nil, err
	}
	if err := s.view.WaitRevision(ctx, l.AsOf.Revision); err != nil { // otherwise the view may show deleted clones
		return nil, err
	}
	if err := s.restores.CheckReconciled(ctx, v); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.publications.CheckNotPublished(ctx, v), s.checkNoMigration(ctx, v)); err != nil {
		return nil, err
	}
	if err := s.jobs.CheckNoOtherJob(ctx, tx, v, l); err != nil {
		return nil, err
	}
	clones, seen := s.view.Clones(v.ID)
	rec := &schema.RetiredRecord{
		Header: schema.NewHeader(), Name: v.Rec.Name, Origin: v.Rec.Origin, DeletedAt: time.Now().UTC(),
		AllClones: true,
	}
	for _, c := range clones {
		switch {
		case c.Held:
			rec.Clones = append(rec.Clones, c.VolumeID)
		case c.Error == "":
			return nil, fmt.Errorf("volume %s: no gateway of it keeps the snapshot for its clone %s yet: start one: "+
				"%w", v.Rec.Name, c.Name, ErrConflict)
		}
	}
	if len(rec.Clones) == 0 {
		return nil, fmt.Errorf("volume %s has no clones that need it: delete it: %w", v.Rec.Name, ErrConflict)
	}
	rec.Checkpoint, rec.Saving = report.Rec.Checkpoint, schema.SavingOf(&report.Rec.VolumeReport)
	if err := s.publications.LeaveName(ctx, tx, v); err != nil {
		return nil, err
	}
	// NoNewerClone can't detect that a clone's record was deleted. But only a gateway deletes such
	// a record, and the comparisons of log and writer detect the gateway.
	tx.If(v.Entry.Unchanged(), records.NoNewerClone(v.ID, seen), l.Entry.Unchanged(), l.Writer.Unchanged())
	tx.Do(v.Records()...)
	tx.Put(schema.PrefixRetired+v.ID, rec)
	if stored.Exists() {
		set := stored.Rec
		if err := s.view.copies.CheckPartsKnown(v); err != nil {
			return nil, err
		}
		set.Owner, set.Groups = l.Rec.Owner, l.Rec.Groups
		tx.If(stored.Unchanged())
		tx.Put(stored.Key, set)
	}
	end.detail = "; its store keeps what its clones need"
	return rec, nil
}

// releaseOrigin releases the origin's snapshot for the clone with this ID. of is the record that names
// the origin o. The error is a lastCloneError if the origin was deleted and is kept only for this
// clone.
func (s *Store) releaseOrigin(ctx context.Context, tx *txn.Txn, of etcd.Entry, o *VolumeOrigin, id, name string) error {
	if o == nil {
		return nil
	}
	row := txn.Raw(of.Key)
	origin := txn.Raw(schema.PrefixVolumes + o.VolumeID)
	left := txn.At[schema.RetiredRecord](schema.PrefixRetired + o.VolumeID)
	at, err := s.db.Load(ctx, row, origin, left)
	if err != nil {
		return err
	}
	switch {
	case row.ModRevision != of.ModRevision:
		return txn.ErrAgain
	case !left.Exists() && !origin.Exists(): // the snapshot was never held for this clone
		return nil
	case !left.Exists():
		tx.If(origin.NotRecreated())
		tx.Put(schema.CloneKey(o.VolumeID, id), view.NewCloneRecord(o, name, schema.CloneDeleted))
		return nil
	}
	rec := left.Rec
	others := slices.DeleteFunc(slices.Clone(rec.Clones), func(c string) bool { return c == id })
	switch len(others) {
	case len(rec.Clones): // the snapshot was never held for this clone
		return nil
	case 0:
		if err := s.view.WaitRevision(ctx, at.Revision); err != nil {
			// the client reads from the view which objects to remove
			return err
		}
		return &lastCloneError{rec.Name, o.VolumeID}
	}
	rec.Clones = others
	tx.If(left.Unchanged())
	tx.Put(left.Key, rec)
	return nil
}

// lastCloneError means that a volume is the last clone for which a deleted volume's objects are
// kept.
type lastCloneError struct{ name, id string }

func (e *lastCloneError) Error() string {
	return fmt.Sprintf("remove the objects of the deleted volume %s (%s) first: nothing else needs them", e.name, e.id)
}

func (e *lastCloneError) Unwrap() error { return ErrConflict }

// DropOrigin records that the objects of a deleted volume have been removed from its store, because
// its last clone is being deleted. If the deleted volume was itself the last clone of a deleted
// volume, the clone takes its place there. ifMatch is the ModRevision that the clone must have, or
// 0.
//
// Errors: ErrNotFound; ErrForeignLog; ErrPrecondition; ErrConflict if the clone is not being
// deleted or is not the last clone, or if the origin was not deleted.
func (s *Store) DropOrigin(ctx context.Context, idOrName, originID string, ifMatch int64) error {
	if err := refuse.CheckUUID("emptied_origin", originID); err != nil {
		return err
	}
	return s.db.Run(ctx, "delete volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		l, err := s.records.ReadLog(ctx, v.Rec.LogID)
		if err != nil {
			return err
		}
		if err := l.MayOwn(ctx); err != nil {
			return err
		}
		switch {
		case ifMatch != 0 && ifMatch != v.Entry.ModRevision:
			return fmt.Errorf("volume %s was changed: %w", v.Rec.Name, ErrPrecondition)
		case v.Rec.DeletingSince.IsZero():
			return fmt.Errorf("volume %s is not being deleted: begin the deletion before you remove any objects: %w",
				v.Rec.Name, ErrConflict)
		}
		return s.tryDropOrigin(ctx, tx, v, originID)
	})
}

func (s *Store) tryDropOrigin(ctx context.Context, tx *txn.Txn, v *records.Volume, originID string) error {
	rec, left, err := s.records.ReadRetired(ctx, originID)
	if err != nil {
		return err
	}
	o := v.Rec.Origin
	switch {
	case rec == nil && (o == nil || o.VolumeID != originID):
		return nil // it has been dropped
	case rec == nil || o == nil || !slices.Equal(rec.Clones, []string{v.ID}):
		return fmt.Errorf("volume %s: its objects are needed: %w", originID, ErrConflict)
	}
	next := v.Rec
	next.Origin = nil
	err = s.releaseOrigin(ctx, tx, left, rec.Origin, originID, rec.Name)
	if errors.As(err, new(*lastCloneError)) {
		next.Origin = rec.Origin
		err = s.replaceLastClone(ctx, tx, rec.Origin, v.ID)
	}
	if err != nil {
		return err
	}
	if err := s.copies.DiscardAll(ctx, tx, originID); err != nil {
		return err
	}
	tx.If(v.Entry.Unchanged(), left.Unchanged())
	tx.Put(v.Entry.Key, next)
	tx.Delete(left.Key)
	return tx.Commit(ctx)
}

// replaceLastClone makes this clone the only clone of a deleted volume.
func (s *Store) replaceLastClone(ctx context.Context, tx *txn.Txn, o *VolumeOrigin, id string) error {
	rec, left, err := s.records.ReadRetired(ctx, o.VolumeID)
	if err != nil {
		return err
	}
	if rec == nil {
		return txn.ErrAgain
	}
	rec.Clones = []string{id}
	tx.If(left.Unchanged())
	tx.Put(left.Key, rec)
	return nil
}
