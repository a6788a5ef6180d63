package records

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Limits on what a daemon may report.
const (
	MaxText = 1024
)

// Condemn adds the writes that keep the bytes reserved until each daemon has removed its replica.
// Daemons that were deleted have no reservations any more.
func (s *Reader) Condemn(ctx context.Context, tx *txn.Txn, l *Log, gone ...schema.ReplicaRecord) error {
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
			Header: schema.NewHeader(), LogID: l.ID, Bytes: l.Rec.ReplicaBytes, Since: time.Now().UTC(),
			SetVersion: l.Rec.SetVersion,
		})
	}
	return nil
}

// daemonsOf reads the records of the replicas' daemons.
func (s *Reader) daemonsOf(ctx context.Context, replicas []schema.ReplicaRecord) ([]etcd.Entry, error) {
	keys := make([]string, len(replicas))
	for i, r := range replicas {
		keys[i] = schema.PrefixDaemons + r.DaemonID
	}
	es, _, err := s.DB.Read(ctx, keys...)
	return es, err
}

// EndTask completes the record of a task that has ended.
func EndTask(o *schema.TaskRecord, state planner.State, why string) {
	o.State, o.EndedAt, o.WaitsFor = state, time.Now().UTC(), ""
	if why != "" {
		o.Error = ClipText(why)
	}
}

// ClipText shortens a text to its limit.
func ClipText(text string) string {
	return words.Clip(text, MaxText)
}

// Outcome is the final state of a task, and why.
type Outcome struct {
	State planner.State
	Why   string
}

// PutEnded adds the write of an ended task's record, which is kept for a while.
func (s *Reader) PutEnded(tx *txn.Txn, key string, rec *schema.TaskRecord, state planner.State, why string) {
	EndTask(rec, state, why)
	tx.PutShared(key, *rec, s.TaskLease)
}

// EndLearnerTask adds the writes that end a learner's task, for the transaction that promotes or
// removes the learner. The log's record guards them: while it has the learner, the task runs.
func (s *Reader) EndLearnerTask(ctx context.Context, tx *txn.Txn, learner schema.ReplicaRecord, how Outcome) error {
	if learner.Operator == "" {
		return nil
	}
	task, err := txn.Get[schema.TaskRecord](ctx, s.DB, schema.PrefixTasks+learner.Operator)
	if err != nil || !task.Exists() || task.Rec.State != planner.Running || task.Rec.LearnerID != learner.ReplicaID {
		return err
	}
	s.PutEnded(tx, task.Key, &task.Rec, how.State, how.Why)
	return nil
}
