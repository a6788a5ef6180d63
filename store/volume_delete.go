package store

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// DeleteVolume begins the deletion of a volume: no gateway can open it any more. After its objects
// have been removed from the store, call it again with emptied, to delete the volume and its log.
// ifMatch is the ModRevision that the volume must have, or 0.
//
// Errors: those of DeleteLog; a JobError while the volume has another job: ErrLogInUse if that job has
// locked the volume, else ErrJobConflict; ErrConflict if the volume has clones (see [Store.RetireVolume]) or is
// being migrated, and for emptied if the deletion has not begun, or if it is the last clone of a
// deleted volume, whose objects have to be removed, too (see [Store.DropOrigin]).
func (s *Store) DeleteVolume(ctx context.Context, idOrName string, ifMatch int64, emptied bool) error {
	call, cancel := s.db.Deadline(ctx)
	defer cancel()
	v, err := s.records.ReadVolume(call, idOrName)
	if err != nil {
		return err
	}
	id := v.ID // only once: another volume may take the name before a retry
	return s.runDisplacing(ctx, "delete volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, id)
		if err != nil {
			return err
		}
		if ifMatch != 0 && ifMatch != v.Entry.ModRevision {
			return fmt.Errorf("volume %s was changed: %w", v.Rec.Name, ErrPrecondition)
		}
		if emptied {
			return s.tryDeleteVolume(ctx, tx, v)
		}
		return s.tryBeginDeletion(ctx, tx, v)
	})
}

func (s *Store) tryBeginDeletion(ctx context.Context, tx *txn.Txn, v *records.Volume) error {
	l, err := s.records.ReadLog(ctx, v.Rec.LogID)
	if err != nil {
		return err
	}
	if err := cmp.Or(l.MayOwn(ctx), s.publications.CheckNotPublished(ctx, v)); err != nil {
		return err
	}
	switch {
	case l.Unleased != nil:
		return l.CheckNotServed()
	case l.WriterRec != nil && !l.WriterRec.Recovering:
		return &InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
	case !v.Rec.DeletingSince.IsZero():
		return nil
	}
	if err := s.restores.CheckNoUnknownWriter(ctx, l); err != nil {
		return err
	}
	if err := s.restores.CheckReconciled(ctx, v); err != nil {
		return err
	}
	if err := s.checkNoMigration(ctx, v); err != nil {
		return err
	}
	if err := s.jobs.CheckNoOtherJob(ctx, tx, v, l); err != nil {
		return err
	}
	if err := s.records.CheckNoClones(ctx, tx, v, l); err != nil {
		return err
	}
	next := v.Rec
	next.DeletingSince = time.Now().UTC()
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{
		Kind: JournalVolumeDeleting, Volume: v.Rec.Name, Detail: describeVolume(&v.Rec),
	}))
	tx.If(v.Entry.Unchanged(), l.Writer.Unchanged())
	tx.Put(v.Entry.Key, next)
	return tx.Commit(ctx)
}

func (s *Store) tryDeleteVolume(ctx context.Context, tx *txn.Txn, v *records.Volume) error {
	if v.Rec.DeletingSince.IsZero() {
		return fmt.Errorf("volume %s is not being deleted: begin the deletion before you remove its objects: %w",
			v.Rec.Name, ErrConflict)
	}
	if err := s.releaseOrigin(ctx, tx, v.Entry, v.Rec.Origin, v.ID, v.Rec.Name); err != nil {
		return err
	}
	if err := s.copies.DiscardAll(ctx, tx, v.ID); err != nil {
		return err
	}
	if err := s.publications.LeaveName(ctx, tx, v); err != nil {
		return err
	}
	tx.Do(v.Records()...)
	return s.tryDeleteLog(ctx, tx, v.Rec.LogID, 0, &volumeDeletion{Volume: v})
}

// volumeDeletion is a volume that is deleted together with its log.
type volumeDeletion struct {
	*records.Volume
	detail string // for the journal
}

// describeVolume summarizes the volume in one line.
func describeVolume(v *schema.VolumeRecord) string {
	text := fmt.Sprintf("%d bytes", v.SizeBytes)
	if v.Adopted {
		text += ", adopted from its store"
	}
	if v.Origin != nil {
		text += fmt.Sprintf(", cloned from %s@%s", v.Origin.Volume, v.Origin.Snapshot)
	}
	for _, st := range v.Stores {
		text += ", store " + st.URL
	}
	return txn.ClipDetail(text)
}

// mayOpen returns an error unless the log may be opened by this request. owner is the volume that
// it belongs to, or nil.
func (r *OpenLogRequest) mayOpen(l *records.Log, owner *records.Volume) error {
	switch {
	case owner == nil && r.Volume:
		return refuse.Invalid("volume", "log %s belongs to no volume", l.Rec.Name)
	case owner == nil:
		return nil
	case !r.Volume && !r.Recovering:
		return owner.LogError(l)
	case r.Volume && !owner.Rec.DeletingSince.IsZero():
		return fmt.Errorf("volume %s is being deleted: %w", owner.Rec.Name, ErrConflict)
	}
	return nil
}
