package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/planner"
)

// CancelOperator cancels a task at an operator's request. The learner of a replacement is removed
// from its log in the same transaction, unless it was promoted meanwhile. Cancelling twice is not
// an error.
//
// Errors: ErrNotFound; ErrOperatorEnded, if the task has ended or removes a condemned replica;
// ErrConflict; ErrUnavailable.
func (s *Store) CancelOperator(ctx context.Context, id string) error {
	if !taskPattern.MatchString(id) {
		return invalid("operator_id", "must match %s, not %q", taskPattern, clip(id))
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	err := etcd.Retry(ctx, fmt.Errorf("cancel task %s: %w", id, ErrConflict), func() (bool, error) {
		return s.tryCancel(ctx, id)
	})
	return err
}

func (s *Store) tryCancel(ctx context.Context, id string) (bool, error) {
	es, _, err := s.read(ctx, schema.PrefixTasks+id)
	if err != nil {
		return false, err
	}
	if !es[0].Exists() {
		if strings.HasPrefix(id, StepRemoveReplica+"-") {
			if _, there := s.view.Operator(id); there {
				return false, fmt.Errorf("task %s: the replica is no longer part of a log, and its removal can't be cancelled: %w", id, ErrOperatorEnded)
			}
		}
		return false, fmt.Errorf("task %s: %w", id, ErrNotFound)
	}
	rec, err := decodeEntry[schema.TaskRecord](es[0])
	switch {
	case err != nil:
		return false, err
	case rec.State == planner.Cancelled:
		return true, nil
	case rec.State.Ended():
		return false, fmt.Errorf("task %s is %s: %w", id, rec.State, ErrOperatorEnded)
	}
	c, err := s.ending(ctx, es[0], &rec, planner.Cancelled, "a user cancelled the task")
	if err != nil {
		return false, err
	}
	entry, err := s.journalOp(ctx, signed(ctx, JournalEntry{
		Kind: JournalOperatorCancelled, LogID: rec.LogID, LogName: rec.LogName, Volume: rec.Volume, DaemonID: rec.DaemonID, ReplicaID: rec.ReplicaID,
		Detail: fmt.Sprintf("task %s was cancelled", id),
	}))
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx, c.cmps, append(c.ops, entry))
	return ok, err
}

// ending returns the change that ends a running task and removes its learner from the log. If the
// learner was promoted or abandoned meanwhile, that transaction has ended the task, and the
// comparisons fail.
func (s *Store) ending(ctx context.Context, op etcd.Entry, rec *schema.TaskRecord, state planner.State, why string) (*setChange, error) {
	if rec.State == planner.Running && rec.LearnerID != "" {
		l, err := s.readLog(ctx, rec.LogID)
		switch {
		case errors.Is(err, ErrNotFound): // only the task is left
		case err != nil:
			return nil, err
		default:
			if learner := l.rec.Learner(); learner != nil && learner.ReplicaID == rec.LearnerID {
				return s.abandon(ctx, l, learner.ReplicaID, outcome{state, why})
			}
		}
	}
	put, err := s.putEnded(ctx, op.Key, rec, state, why)
	if err != nil {
		return nil, err
	}
	return &setChange{cmps: []clientv3.Cmp{op.Unchanged()}, ops: []clientv3.Op{put}}, nil
}

// outcome is the final state of a task, and why.
type outcome struct {
	state planner.State
	why   string
}

// putEnded returns the write of an ended task's record, which is kept for a while.
func (s *Store) putEnded(ctx context.Context, key string, rec *schema.TaskRecord, state planner.State, why string) (clientv3.Op, error) {
	lease, err := s.taskLease.ID(ctx)
	if err != nil {
		return clientv3.Op{}, err
	}
	endTask(rec, state, why)
	return put(key, *rec, clientv3.WithLease(lease)), nil
}

// settle returns the writes that end a learner's task, for the transaction that promotes or removes
// the learner. The log's record guards them: while it has the learner, the task runs.
func (s *Store) settle(ctx context.Context, learner schema.ReplicaRecord, how outcome) ([]clientv3.Op, error) {
	if learner.Operator == "" {
		return nil, nil
	}
	es, _, err := s.read(ctx, schema.PrefixTasks+learner.Operator)
	if err != nil || !es[0].Exists() {
		return nil, err
	}
	rec, err := decodeEntry[schema.TaskRecord](es[0])
	if err != nil || rec.State != planner.Running || rec.LearnerID != learner.ReplicaID {
		return nil, err
	}
	put, err := s.putEnded(ctx, es[0].Key, &rec, how.state, how.why)
	if err != nil {
		return nil, err
	}
	return []clientv3.Op{put}, nil
}
