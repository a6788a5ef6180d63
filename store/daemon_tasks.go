package store

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Limits on the tasks in one heartbeat's answer, in the order of the replicas' IDs. The others
// follow when these are done.
const (
	removalsPerAnswer   = 32
	recoveriesPerAnswer = 16
)

// tasksOf returns what the daemon must do next. It is derived from the records; nothing is written
// when a task is returned.
func (t *tables) tasksOf(daemonID string, recoverAfter time.Duration) []Assignment {
	d := t.Daemons[daemonID]
	if d == nil {
		return nil
	}
	return append(append(removalsOf(d), t.recoveries(d, recoverAfter)...), t.planned(d, recoverAfter)...)
}

func removalsOf(d *view.DaemonRow) []Assignment {
	ids := slices.Sorted(maps.Keys(d.Condemned))
	if len(ids) > removalsPerAnswer {
		ids = ids[:removalsPerAnswer]
	}
	var tasks []Assignment
	for _, id := range ids {
		tasks = append(tasks, Assignment{
			OperatorID: removalID(id),
			Kind:       StepRemoveReplica,
			LogID:      d.Condemned[id].LogID,
			ReplicaID:  id,
			SetVersion: d.Condemned[id].SetVersion,
		})
	}
	return tasks
}

// recoveries returns tasks for the logs that have a learner on this daemon and no writer to fill
// it. An agent that recovers a log does not count as its writer: it may be this daemon's agent, and
// a second open would be refused anyway. The order is random, so that logs that can't be opened
// don't block the others.
func (t *tables) recoveries(d *view.DaemonRow, after time.Duration) []Assignment {
	ids := slices.Sorted(maps.Keys(d.Learners))
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	var tasks []Assignment
	for _, id := range ids {
		logID := d.Learners[id]
		if len(tasks) == recoveriesPerAnswer {
			break
		}
		if t.Recoverable(t.Logs[logID], after) {
			learner := t.Logs[logID].Rec.Replica(id)
			tasks = append(tasks, Assignment{OperatorID: learner.TaskID(logID), Kind: StepRecoverLog, LogID: logID, ReplicaID: id})
		}
	}
	return tasks
}

// takeTasks records the results of tasks that the daemon carries out. Results of other tasks, or of
// tasks that don't run, are ignored, so results may be repeated. If the view does not show a task
// yet, the daemon gets it again and reports again.
func (s *Store) takeTasks(ctx context.Context, daemonID string, results []TaskResult) error {
	for _, r := range results {
		if !s.view.worksOn(daemonID, r.OperatorID) {
			continue
		}
		err := s.db.Run(ctx, "result of task "+r.OperatorID, func(ctx context.Context, tx *txn.Txn) error {
			return s.takeTask(ctx, tx, daemonID, r)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *View) worksOn(daemonID, taskID string) bool {
	v.core.RLock()
	defer v.core.RUnlock()
	o := v.t.Tasks[taskID]
	return o != nil && o.Rec.RunsOn(daemonID)
}

func (s *Store) takeTask(ctx context.Context, tx *txn.Txn, daemonID string, r TaskResult) error {
	task, err := txn.Get[schema.TaskRecord](ctx, s.db, schema.PrefixTasks+r.OperatorID)
	if err != nil || !task.Exists() || !task.Rec.RunsOn(daemonID) {
		return err
	}
	tx.If(task.Unchanged())
	s.applyTaskResult(tx, task.Key, &task.Rec, r)
	return tx.Commit(ctx)
}

// applyTaskResult adds the write that a result causes. A replacement ends when its log's record
// changes, so only its error is recorded here.
func (s *Store) applyTaskResult(tx *txn.Txn, key string, rec *schema.TaskRecord, r TaskResult) {
	switch {
	case !rec.IsReplacement() && r.Done:
		s.records.PutEnded(tx, key, rec, planner.Done, "")
	case !rec.IsReplacement():
		s.records.PutEnded(tx, key, rec, planner.Failed, r.Error)
	case !r.Done && rec.Error != records.ClipText(r.Error):
		rec.Error = records.ClipText(r.Error)
		tx.Put(key, *rec)
	}
}
