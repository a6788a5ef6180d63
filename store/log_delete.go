package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/planner"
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
	id, err := s.resolve(ctx, idOrName)
	if err != nil {
		return err
	}
	return s.db.Run(ctx, "delete log "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryDeleteLog(ctx, tx, id, ifMatch, nil)
	})
}

// tryDeleteLog deletes a log, with the volume that it belongs to unless that is nil.
func (s *Store) tryDeleteLog(ctx context.Context, tx *txn.Txn, id string, ifMatch int64, v *volumeDeletion) error {
	l, err := s.readLog(ctx, id)
	if err != nil {
		return err
	}
	if err := l.mayOwn(ctx); err != nil {
		return err
	}
	if v == nil {
		owner, err := s.ownerVolume(ctx, l)
		if err != nil {
			return err
		}
		if owner != nil {
			return owner.logError(l)
		}
	}
	switch {
	case ifMatch != 0 && ifMatch != l.log.ModRevision:
		return fmt.Errorf("log %s was changed: %w", l.id, ErrPrecondition)
	case l.writerRec != nil:
		return &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
	}
	if err := s.deleteLogRecord(ctx, tx, l); err != nil {
		return err
	}
	entry := JournalEntry{Kind: JournalLogDeleted, Detail: describeLog(&l.rec)}
	if v != nil {
		entry = JournalEntry{Kind: JournalVolumeDeleted, Volume: v.rec.Name, Detail: describeVolume(&v.rec) + v.detail + "; its log: " + describeLog(&l.rec)}
	}
	tx.Journal(s.entryOfLog(l, entry))
	tx.Delete(schema.PrefixLogNames + l.rec.Name)
	return tx.Commit(ctx)
}

// deleteLogRecord deletes a log's record and condemns its replicas.
func (s *Store) deleteLogRecord(ctx context.Context, tx *txn.Txn, l *logEntries) error {
	if err := s.checkNoUnknownWriter(ctx, l); err != nil {
		return err
	}
	// All replicas are condemned, including those of a newer set. Replicas that can't be found stay
	// in their pools, where an operator can remove them.
	if adopted, err := s.adopt(ctx, l); adopted || err != nil && !errors.Is(err, ErrSetBehind) {
		return againAfter(err)
	}
	if err := s.condemn(ctx, tx, l, l.rec.Replicas...); err != nil {
		return err
	}
	if learner := l.rec.Learner(); learner != nil {
		if err := s.endLearnerTask(ctx, tx, *learner, outcome{planner.Cancelled, "the log was deleted"}); err != nil {
			return err
		}
	}
	tx.If(l.log.Unchanged(), l.writer.Unchanged())
	tx.Delete(l.log.Key)
	return nil
}

// condemn adds the writes that keep the bytes reserved until each daemon has removed its replica.
// Daemons that were deleted have no reservations any more.
func (s *Store) condemn(ctx context.Context, tx *txn.Txn, l *logEntries, gone ...schema.ReplicaRecord) error {
	daemons, err := s.daemonsOf(ctx, gone)
	if err != nil {
		return err
	}
	for i, r := range gone {
		tx.If(daemons[i].NotRecreated())
		if !daemons[i].Exists() {
			continue
		}
		tx.Put(schema.CondemnedKey(r.DaemonID, r.ReplicaID), schema.CondemnedRecord{
			Header: schema.NewHeader(), LogID: l.id, Bytes: l.rec.ReplicaBytes, Since: time.Now().UTC(), SetVersion: l.rec.SetVersion,
		})
	}
	return nil
}

// daemonsOf reads the records of the replicas' daemons.
func (s *Store) daemonsOf(ctx context.Context, replicas []schema.ReplicaRecord) ([]etcd.Entry, error) {
	keys := make([]string, len(replicas))
	for i, r := range replicas {
		keys[i] = schema.PrefixDaemons + r.DaemonID
	}
	es, _, err := s.db.Read(ctx, keys...)
	return es, err
}
