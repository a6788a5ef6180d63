package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// ReplaceVolumeLog gives a volume a new, empty log in place of the log with the ID old, all of
// whose replicas are lost. The new log has the old log's name, owner and groups. It continues the
// old log's epochs, because a gateway deletes only objects of earlier epochs from the store.
// CreatedVolume finds the result by its idempotency key.
//
// Errors: those of CreateLog; ErrNotFound; ErrForeignLog; ErrPrecondition if the volume has another
// log; ErrLogInUse, as an InUseError, while a writer's lease is valid; ErrConflict if the volume is
// being deleted; ErrOlderServers.
func (s *Store) ReplaceVolumeLog(ctx context.Context, idOrName, old string, log CreateLogRequest) (*Volume, error) {
	if err := log.checkForVolume(); err != nil {
		return nil, err
	}
	call, cancel := s.db.Deadline(ctx)
	defer cancel()
	v, err := s.readVolume(call, idOrName)
	if err != nil {
		return nil, err
	}
	log.Name = volumeLogPrefix + v.id
	made, err := s.createLog(call, creation{req: log, replaces: &logReplacement{volumeID: v.id, logID: old}})
	if err != nil {
		return nil, err
	}
	return s.volumeOf(call, made)
}

// logReplacement is the part of a log's creation that deletes the log that it replaces.
type logReplacement struct {
	volumeID, logID string
	volume          *volumeEntries // as last read
	old             *logEntries    // as last read
}

// replaceLog adds the change of the volume and its old log, and completes the record of the new log.
func (r *logReplacement) replaceLog(ctx context.Context, tx *txn.Txn, s *Store, newID string, rec *schema.LogRecord) error {
	if err := s.view.noOlderServers(); err != nil {
		return err
	}
	v, err := s.readVolume(ctx, r.volumeID)
	if err != nil {
		return err
	}
	l, err := s.readLog(ctx, v.rec.LogID)
	if err != nil {
		return err
	}
	if err := cmp.Or(l.mayOwn(ctx), s.checkNotPublished(ctx, v)); err != nil {
		return err
	}
	switch {
	case l.id != r.logID:
		return fmt.Errorf("volume %s has the log %s, not %s: %w", v.rec.Name, l.id, clip(r.logID), ErrPrecondition)
	case !v.rec.DeletingSince.IsZero():
		return fmt.Errorf("volume %s is being deleted: %w", v.rec.Name, ErrConflict)
	case l.unleased != nil:
		return l.checkNotServed()
	case l.writerRec != nil:
		return &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
	}
	restored, err := s.readReconciliation(ctx, v)
	if restored.due && err == nil { // the volume may have got a new log after the backup
		err = s.checkNoUnknownLogInUse(ctx, v.rec.Name)
	}
	if err != nil {
		return err
	}
	r.volume, r.old = v, l
	rec.Owner, rec.Groups, rec.EpochsFrom = l.rec.Owner, l.rec.Groups, l.rec.LastEpoch()
	if err := s.deleteLogRecord(ctx, tx, l); err != nil {
		return err
	}
	next := v.rec
	next.LogID = newID
	tx.If(v.volume.Unchanged())
	tx.Put(v.volume.Key, next)
	return nil
}

// entry returns the journal entry.
func (r *logReplacement) entry(rec *schema.LogRecord) JournalEntry {
	return JournalEntry{
		Kind: JournalVolumeLogReplaced, Volume: r.volume.rec.Name,
		Detail: txn.ClipDetail(fmt.Sprintf("%s; the old log %s, up to epoch %d: %s", describeLog(rec), r.old.id, r.old.rec.LastEpoch(), describeLog(&r.old.rec))),
	}
}

// PlacementRules returns the rules by which the replicas of a log are placed; none if there is no
// such log.
func (v *View) PlacementRules(logID string) PlacementRules {
	v.mu.RLock()
	defer v.mu.RUnlock()
	l := v.t.logs[logID]
	if l == nil {
		return PlacementRules{}
	}
	return l.rec.Placement
}
