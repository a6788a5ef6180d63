package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// CancelOperator cancels a task at an operator's request. The learner of a replacement is removed
// from its log in the same transaction, unless it was promoted meanwhile. Cancelling twice is not
// an error.
//
// Errors: ErrNotFound; ErrOperatorEnded, if the task has ended or removes a condemned replica;
// ErrConflict; ErrUnavailable.
func (s *Store) CancelOperator(ctx context.Context, id string) error {
	if !refuse.TaskPattern.MatchString(id) {
		return refuse.Invalid("operator_id", "must match %s, not %q", refuse.TaskPattern, refuse.Clip(id))
	}
	return s.db.Run(ctx, "cancel task "+id, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryCancel(ctx, tx, id)
	})
}

func (s *Store) tryCancel(ctx context.Context, tx *txn.Txn, id string) error {
	task, err := txn.Get[schema.TaskRecord](ctx, s.db, schema.PrefixTasks+id)
	if err != nil {
		return err
	}
	if !task.Exists() {
		if strings.HasPrefix(id, StepRemoveReplica+"-") {
			if _, there := s.view.Operator(id); there {
				return fmt.Errorf("task %s: the replica is no longer part of a log, "+
					"and its removal can't be cancelled: %w", id, ErrOperatorEnded)
			}
		}
		return fmt.Errorf("task %s: %w", id, ErrNotFound)
	}
	rec := task.Rec
	switch {
	case rec.State == planner.Cancelled:
		return nil
	case rec.State.Ended():
		return fmt.Errorf("task %s is %s: %w", id, rec.State, ErrOperatorEnded)
	}
	if err := s.endRunning(ctx, tx, task.Entry, &rec, planner.Cancelled, "a user cancelled the task"); err != nil {
		return err
	}
	tx.Journal(JournalEntry{
		Kind: JournalOperatorCancelled, LogID: rec.LogID, LogName: rec.LogName, Volume: rec.Volume, DaemonID: rec.DaemonID, ReplicaID: rec.ReplicaID,
		Detail: fmt.Sprintf("task %s was cancelled", id),
	})
	return tx.Commit(ctx)
}

// endRunning ends a running task and removes its learner from the log. If the learner was promoted or
// abandoned meanwhile, that transaction has ended the task, and the comparisons fail.
func (s *Store) endRunning(
	ctx context.Context, tx *txn.Txn, op etcd.Entry, rec *schema.TaskRecord, state planner.State, why string,
) error {
	if rec.State == planner.Running && rec.LearnerID != "" {
		l, err := s.records.ReadLog(ctx, rec.LogID)
		switch {
		case errors.Is(err, ErrNotFound): // only the task is left
		case err != nil:
			return err
		default:
			if learner := l.Rec.Learner(); learner != nil && learner.ReplicaID == rec.LearnerID {
				return s.abandon(ctx, tx, l, learner.ReplicaID, records.Outcome{State: state, Why: why})
			}
		}
	}
	s.records.PutEnded(tx, op.Key, rec, state, why)
	tx.If(op.Unchanged())
	return nil
}
