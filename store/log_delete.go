package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// DeleteLog deletes a log and its name. Its replicas are condemned: their bytes stay reserved until
// their daemons report that they have removed them. ifMatch is the ModRevision that the log must
// have, or 0.
//
// Errors: ErrNotFound; ErrVolumeLog, as a VolumeLogError, for a volume's log; ErrLogInUse, as an
// InUseError, while a writer's lease is valid; ErrPrecondition; ErrConflict; ErrUnavailable.
func (s *Store) DeleteLog(ctx context.Context, idOrName string, ifMatch int64) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	// Resolve the name only once: by the second attempt, another log may have it.
	id, err := s.records.Resolve(ctx, idOrName)
	if err != nil {
		return err
	}
	return s.db.Run(ctx, "delete log "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryDeleteLog(ctx, tx, id, ifMatch, nil)
	})
}

// tryDeleteLog deletes a log, with the volume that it belongs to unless that is nil.
func (s *Store) tryDeleteLog(ctx context.Context, tx *txn.Txn, id string, ifMatch int64, v *volumeDeletion) error {
	l, err := s.records.ReadLog(ctx, id)
	if err != nil {
		return err
	}
	if err := l.MayOwn(ctx); err != nil {
		return err
	}
	if v == nil {
		owner, err := s.ownerVolume(ctx, l)
		if err != nil {
			return err
		}
		if owner != nil {
			return owner.LogError(l)
		}
	}
	switch {
	case ifMatch != 0 && ifMatch != l.Entry.ModRevision:
		return fmt.Errorf("log %s was changed: %w", l.ID, ErrPrecondition)
	case l.WriterRec != nil:
		return &InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
	}
	if err := s.deleteLogRecord(ctx, tx, l); err != nil {
		return err
	}
	entry := JournalEntry{Kind: JournalLogDeleted, Detail: describeLog(&l.Rec)}
	if v != nil {
		if err := s.deleteSuccessor(ctx, tx, v.Volume); err != nil {
			return err
		}
		entry = JournalEntry{
			Kind: JournalVolumeDeleted, Volume: v.Rec.Name,
			Detail: describeVolume(&v.Rec) + v.detail + "; its log: " + describeLog(&l.Rec),
		}
	}
	tx.Journal(s.records.EntryOfLog(l, entry))
	tx.Delete(schema.PrefixLogNames + l.Rec.Name)
	return tx.Commit(ctx)
}

// deleteLogRecord deletes a log's record and condemns its replicas.
func (s *Store) deleteLogRecord(ctx context.Context, tx *txn.Txn, l *records.Log) error {
	if err := s.restores.CheckNoUnknownWriter(ctx, l); err != nil {
		return err
	}
	// All replicas are condemned, including those of a newer set. Replicas that can't be found stay
	// in their pools, where an operator can remove them.
	if adopted, err := s.restores.Adopt(ctx, l); adopted || err != nil && !errors.Is(err, ErrSetBehind) {
		return restores.AgainAfter(err)
	}
	if err := s.records.Condemn(ctx, tx, l, l.Rec.Replicas...); err != nil {
		return err
	}
	if learner := l.Rec.Learner(); learner != nil {
		if err := s.records.EndLearnerTask(ctx, tx, *learner,
			records.Outcome{State: planner.Cancelled, Why: "the log was deleted"}); err != nil {
			return err
		}
	}
	tx.If(l.Entry.Unchanged(), l.Writer.Unchanged())
	tx.Delete(l.Entry.Key)
	return nil
}
