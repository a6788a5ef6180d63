package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/planner"
)

// DeleteLog deletes a log and its name. Its replicas are condemned: their bytes stay reserved until
// their daemons report that they have removed them. ifMatch is the ModRevision that the log must
// have, or 0.
//
// Errors: ErrNotFound; ErrVolumeLog, as a VolumeLogError, for a volume's log; ErrLogInUse, as an
// InUseError, while a writer's lease is valid; ErrPrecondition; ErrConflict; ErrUnavailable.
func (s *Store) DeleteLog(ctx context.Context, idOrName string, ifMatch int64) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	// Resolve the name only once: by the second attempt, another log may have it.
	id, err := s.resolve(ctx, idOrName)
	if err != nil {
		return err
	}
	return etcd.Retry(ctx, fmt.Errorf("delete log %s: %w", idOrName, ErrConflict), func() (bool, error) {
		return s.tryDeleteLog(ctx, id, ifMatch, nil)
	})
}

// tryDeleteLog deletes a log, with the volume that it belongs to unless that is nil.
func (s *Store) tryDeleteLog(ctx context.Context, id string, ifMatch int64, v *volumeDeletion) (bool, error) {
	l, err := s.readLog(ctx, id)
	if err != nil {
		return false, err
	}
	if err := l.mayOwn(ctx); err != nil {
		return false, err
	}
	if v == nil {
		owner, err := s.ownerVolume(ctx, l)
		if err != nil {
			return false, err
		}
		if owner != nil {
			return false, owner.logError(l)
		}
	}
	switch {
	case ifMatch != 0 && ifMatch != l.log.ModRevision:
		return false, fmt.Errorf("log %s was changed: %w", l.id, ErrPrecondition)
	case l.writerRec != nil:
		return false, &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
	}
	end, err := s.deleteLogChange(ctx, l)
	if end == nil || err != nil {
		return false, err
	}
	entry := JournalEntry{Kind: JournalLogDeleted, Detail: describeLog(&l.rec)}
	if v != nil {
		end.cmps, end.ops = append(end.cmps, v.cmps...), append(end.ops, v.ops...)
		entry = JournalEntry{Kind: JournalVolumeDeleted, Volume: v.rec.Name, Detail: describeVolume(&v.rec) + v.detail + "; its log: " + describeLog(&l.rec)}
	}
	journalOp, err := s.logJournalOp(ctx, l, entry)
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx, end.cmps, append(end.ops, journalOp, clientv3.OpDelete(schema.PrefixLogNames+l.rec.Name)))
	return ok, err
}

// deleteLogChange returns the change that deletes a log's record and condemns its replicas, or nil
// if the log has to be read again.
func (s *Store) deleteLogChange(ctx context.Context, l *logEntries) (*setChange, error) {
	if err := s.checkNoUnknownWriter(ctx, l); err != nil {
		return nil, err
	}
	// All replicas are condemned, including those of a newer set. Replicas that can't be found stay
	// in their pools, where an operator can remove them.
	if adopted, err := s.adopt(ctx, l); adopted || err != nil && !errors.Is(err, ErrSetBehind) {
		return nil, unlessConflict(err)
	}
	cmps, ops, err := s.condemn(ctx, l, l.rec.Replicas...)
	if err != nil {
		return nil, err
	}
	if learner := l.rec.Learner(); learner != nil {
		settled, err := s.settle(ctx, *learner, outcome{planner.Cancelled, "the log was deleted"})
		if err != nil {
			return nil, err
		}
		ops = append(ops, settled...)
	}
	return &setChange{append(cmps, l.log.Unchanged(), l.writer.Unchanged()), append(ops, clientv3.OpDelete(l.log.Key))}, nil
}

// condemn returns the writes that keep the bytes reserved until each daemon has removed its
// replica. Daemons that were deleted have no reservations any more.
func (s *Store) condemn(ctx context.Context, l *logEntries, gone ...schema.ReplicaRecord) ([]clientv3.Cmp, []clientv3.Op, error) {
	daemons, err := s.daemonsOf(ctx, gone)
	if err != nil {
		return nil, nil, err
	}
	var cmps []clientv3.Cmp
	var ops []clientv3.Op
	for i, r := range gone {
		cmps = append(cmps, daemons[i].NotRecreated())
		if !daemons[i].Exists() {
			continue
		}
		ops = append(ops, put(schema.CondemnedKey(r.DaemonID, r.ReplicaID), schema.CondemnedRecord{
			Header: schema.NewHeader(), LogID: l.id, Bytes: l.rec.ReplicaBytes, Since: time.Now().UTC(), SetVersion: l.rec.SetVersion,
		}))
	}
	return cmps, ops, nil
}

// daemonsOf reads the records of the replicas' daemons.
func (s *Store) daemonsOf(ctx context.Context, replicas []schema.ReplicaRecord) ([]etcd.Entry, error) {
	keys := make([]string, len(replicas))
	for i, r := range replicas {
		keys[i] = schema.PrefixDaemons + r.DaemonID
	}
	es, _, err := s.read(ctx, keys...)
	return es, err
}
