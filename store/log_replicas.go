package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// SetReplicas changes a log's replicas on behalf of its writer, and checks the writer's epoch,
// nonce and set version.
//
//   - Allocated ones become present, which must happen before an
//     acknowledgement of theirs counts.
//   - The learner becomes present: the replica that it replaces leaves the log,
//     and the set version grows by one. That change comes alone.
//   - The learner is condemned: it leaves the log. That change comes alone.
//
// Each change is idempotent, so it can be repeated after a lost response. Repeat a promotion with
// the set version of the first request.
//
// Errors: ErrInvalid; ErrNotFound; ErrSuperseded, as a SupersededError, for a
// lower epoch or another nonce; ErrEpochAhead; ErrAbandoned for a learner that
// is not the log's, which is final; ErrConflict for another set version, a
// learner that was promoted meanwhile, or contention; ErrUnavailable.
func (s *Store) SetReplicas(ctx context.Context, r SetReplicasRequest) (*Log, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	var log *Log
	err := s.db.Run(ctx, "set replicas of "+r.Log, func(ctx context.Context, tx *txn.Txn) (err error) {
		log, err = s.trySetReplicas(ctx, tx, r)
		return err
	})
	return log, err
}

func (r *SetReplicasRequest) check() error {
	if n := len(r.Present) + len(r.Condemned); n < 1 || n > MaxReplicas {
		return refuse.Invalid("replicas", "must name 1 to %d replicas, not %d", MaxReplicas, n)
	}
	if len(r.Condemned) > 0 && len(r.Present)+len(r.Condemned) > 1 {
		return refuse.Invalid("replicas", "a change to condemned must be the only one; send other changes separately")
	}
	if r.Epoch == 0 {
		return refuse.Invalid("epoch", "must be the epoch that the open returned, at least 1")
	}
	return nil
}

func (s *Store) trySetReplicas(ctx context.Context, tx *txn.Txn, r SetReplicasRequest) (*Log, error) {
	l, err := s.records.ReadLog(ctx, r.Log)
	if err != nil {
		return nil, err
	}
	if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
		return nil, err
	}
	if err := s.decideReplicas(ctx, tx, l, r); err != nil {
		return nil, err
	}
	if err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	return s.logAtRevision(ctx, l, cmp.Or(tx.Revision(), l.Entry.ModRevision)), nil
}

// decideReplicas adds the change for the request, if anything has to change, and updates l.rec.
func (s *Store) decideReplicas(ctx context.Context, tx *txn.Txn, l *records.Log, r SetReplicasRequest) error {
	switch {
	case r.Epoch > l.Rec.Epoch:
		return fmt.Errorf("log %s is in epoch %d, not %d: %w", l.ID, l.Rec.Epoch, r.Epoch, ErrEpochAhead)
	case r.Epoch < l.Rec.Epoch || r.Nonce != l.Rec.Nonce:
		return &SupersededError{LogID: l.ID, Epoch: l.Rec.Epoch}
	case isRepeatedPromotion(&l.Rec, r):
		return nil
	case r.SetVersion != l.Rec.SetVersion:
		return fmt.Errorf("log %s has set version %d, not %d: %w", l.ID, l.Rec.SetVersion, r.SetVersion, ErrConflict)
	case len(r.Condemned) > 0:
		return s.condemnLearner(ctx, tx, l, r.Condemned[0])
	case len(r.Present) == 1:
		return s.makeOnePresent(ctx, tx, l, r.Present[0])
	}
	return makePresent(l, tx, r.Present)
}

// isRepeatedPromotion says whether the request is the repetition of a promotion that succeeded.
// Only this writer can change the set in this epoch, so nothing else has changed it since.
func isRepeatedPromotion(l *schema.LogRecord, r SetReplicasRequest) bool {
	if len(r.Present) != 1 || l.SetVersion != r.SetVersion+1 {
		return false
	}
	rep := l.Replica(r.Present[0])
	return rep != nil && rep.State == ReplicaPresent && rep.JoinedSet == l.SetVersion
}

func (s *Store) makeOnePresent(ctx context.Context, tx *txn.Txn, l *records.Log, id string) error {
	rep := l.Rec.Replica(id)
	switch {
	case rep == nil:
		return fmt.Errorf("log %s, replica %q: %w", l.ID, refuse.Clip(id), ErrAbandoned)
	case rep.State == ReplicaLearner:
		return s.promote(ctx, tx, l, rep)
	}
	return makePresent(l, tx, []string{id})
}

func (s *Store) condemnLearner(ctx context.Context, tx *txn.Txn, l *records.Log, id string) error {
	rep := l.Rec.Replica(id)
	switch {
	case rep == nil:
		return nil // it was removed already
	case rep.State == ReplicaLearner:
		return s.abandon(ctx, tx, l, id, records.Outcome{
			State: planner.Failed, Why: "its writer abandoned the new replica",
		})
	case rep.JoinedSet == l.Rec.SetVersion:
		return fmt.Errorf("replica %s of log %s was promoted in set version %d: %w", id, l.ID, rep.JoinedSet,
			ErrConflict)
	}
	return refuse.Invalid("replicas", "replica %s is %s; only a learner can be condemned", id, rep.State)
}

// makePresent marks allocated replicas as present.
func makePresent(l *records.Log, tx *txn.Txn, ids []string) error {
	changed := false
	for _, id := range ids {
		rep := l.Rec.Replica(id)
		switch {
		case rep == nil:
			return refuse.Invalid("replicas", "log %s has no replica %q", l.ID, refuse.Clip(id))
		case rep.State == ReplicaLearner:
			return refuse.Invalid("replicas", "replica %s is a learner; promote it with a separate request", id)
		case rep.State == ReplicaAllocated:
			rep.State, changed = ReplicaPresent, true
		}
	}
	if !changed {
		return nil
	}
	tx.If(l.Entry.Unchanged())
	tx.Put(l.Entry.Key, l.Rec)
	return nil
}

// logAtRevision returns the log from the view, or from its record alone if the view does not reach
// the revision in time.
func (s *Store) logAtRevision(ctx context.Context, l *records.Log, rev int64) *Log {
	ctx, cancel := context.WithTimeout(ctx, txn.ViewTimeout)
	defer cancel()
	if s.view.WaitRevision(ctx, rev) == nil {
		if seen, ok := s.view.Log(l.ID); ok {
			return &seen
		}
	}
	out := publicLog(l.ID, &l.Rec)
	out.ModRevision = rev
	return &out
}
