package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// ReplaceVolumeLog gives a volume a new, empty log in place of the log with the ID old, all of
// whose replicas are lost. The new log has the old log's name, owner and groups. It continues the
// old log's epochs, because a gateway deletes only objects of earlier epochs from the store.
// CreatedVolume finds the result by its idempotency key.
//
// Errors: those of CreateLog; ErrNotFound; ErrForeignLog; ErrPrecondition if the volume has another
// log; ErrLogInUse, as an InUseError, while a writer's lease is valid; ErrConflict if the volume is
// being deleted.
func (s *Store) ReplaceVolumeLog(ctx context.Context, idOrName, old string, log CreateLogRequest) (*Volume, error) {
	if err := log.checkForVolume(); err != nil {
		return nil, err
	}
	call, cancel := s.db.Deadline(ctx)
	defer cancel()
	v, err := s.records.ReadVolume(call, idOrName)
	if err != nil {
		return nil, err
	}
	log.Name = view.VolumeLogPrefix + v.ID
	made, err := s.createLog(call, creation{req: log, replaces: &logReplacement{volumeID: v.ID, logID: old}})
	if err != nil {
		return nil, err
	}
	return s.volumeOf(call, made)
}

// logReplacement is the part of a log's creation that deletes the log that it replaces.
type logReplacement struct {
	volumeID, logID string
	volume          *records.Volume // as last read
	old             *records.Log    // as last read
}

// replaceLog adds the change of the volume and its old log, and completes the record of the new log.
func (r *logReplacement) replaceLog(
	ctx context.Context, tx *txn.Txn, s *Store, newID string, rec *schema.LogRecord,
) error {
	v, err := s.records.ReadVolume(ctx, r.volumeID)
	if err != nil {
		return err
	}
	l, err := s.records.ReadLog(ctx, v.Rec.LogID)
	if err != nil {
		return err
	}
	if err := cmp.Or(l.MayOwn(ctx), s.publications.CheckNotPublished(ctx, v)); err != nil {
		return err
	}
	switch {
	case l.ID != r.logID:
		return fmt.Errorf("volume %s has the log %s, not %s: %w", v.Rec.Name, l.ID, refuse.Clip(r.logID),
			ErrPrecondition)
	case !v.Rec.DeletingSince.IsZero():
		return fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, ErrConflict)
	case l.Unleased != nil:
		return l.CheckNotServed()
	case l.WriterRec != nil:
		return &InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
	}
	restored, err := s.records.ReadReconciliation(ctx, v)
	if restored.Due && err == nil { // the volume may have got a new log after the backup
		err = s.restores.CheckNoUnknownLogInUse(ctx, v.Rec.Name)
	}
	if err != nil {
		return err
	}
	r.volume, r.old = v, l
	rec.Owner, rec.Groups, rec.EpochsFrom = l.Rec.Owner, l.Rec.Groups, l.Rec.LastEpoch()
	if err := cmp.Or(s.deleteLogRecord(ctx, tx, l), s.deleteSuccessor(ctx, tx, v)); err != nil {
		return err
	}
	next := v.Rec
	next.LogID = newID
	tx.If(v.Entry.Unchanged())
	tx.Put(v.Entry.Key, next)
	return nil
}

// entry returns the journal entry.
func (r *logReplacement) entry(rec *schema.LogRecord) JournalEntry {
	return JournalEntry{
		Kind: JournalVolumeLogReplaced, Volume: r.volume.Rec.Name,
		Detail: txn.ClipDetail(fmt.Sprintf("%s; the old log %s, up to epoch %d: %s", describeLog(rec), r.old.ID,
			r.old.Rec.LastEpoch(), describeLog(&r.old.Rec))),
	}
}

// PlacementRules returns the rules by which the replicas of a log are placed; none if there is no
// such log.
func (v *View) PlacementRules(logID string) PlacementRules {
	v.core.RLock()
	defer v.core.RUnlock()
	l := v.t.Logs[logID]
	if l == nil {
		return PlacementRules{}
	}
	return l.Rec.Placement
}
