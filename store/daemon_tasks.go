package store

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/planner"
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
	d := t.daemons[daemonID]
	if d == nil {
		return nil
	}
	return append(append(d.removals(), t.recoveries(d, recoverAfter)...), t.planned(d, recoverAfter)...)
}

func (d *daemonRow) removals() []Assignment {
	ids := slices.Sorted(maps.Keys(d.condemned))
	if len(ids) > removalsPerAnswer {
		ids = ids[:removalsPerAnswer]
	}
	var tasks []Assignment
	for _, id := range ids {
		tasks = append(tasks, Assignment{
			OperatorID: removalID(id),
			Kind:       StepRemoveReplica,
			LogID:      d.condemned[id].LogID,
			ReplicaID:  id,
			SetVersion: d.condemned[id].SetVersion,
		})
	}
	return tasks
}

// recoveries returns tasks for the logs that have a learner on this daemon and no writer to fill
// it. An agent that recovers a log does not count as its writer: it may be this daemon's agent, and
// a second open would be refused anyway. The order is random, so that logs that can't be opened
// don't block the others.
func (t *tables) recoveries(d *daemonRow, after time.Duration) []Assignment {
	ids := slices.Sorted(maps.Keys(d.learners))
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	var tasks []Assignment
	for _, id := range ids {
		logID := d.learners[id]
		if len(tasks) == recoveriesPerAnswer {
			break
		}
		if t.recoverable(t.logs[logID], after) {
			learner := t.logs[logID].rec.Replica(id)
			tasks = append(tasks, Assignment{OperatorID: learner.TaskID(logID), Kind: StepRecoverLog, LogID: logID, ReplicaID: id})
		}
	}
	return tasks
}

// recoverable says whether the log can be recovered without disturbing a writer. A writer that
// can't reach the control plane loses its lease but continues to write, and a recovery would fence
// it, so it gets time to return. This server measures that time, and it restarts when the view is
// rebuilt.
func (t *tables) recoverable(l *logRow, after time.Duration) bool {
	switch {
	case l.writer != nil:
		return l.writer.rec.Recovering
	case t.connectedGateway(l.rec) != nil:
		return false
	case l.rec.Epoch == 0 || l.rec.ClosedEpoch == l.rec.Epoch:
		return true
	case l.rec.Writer != nil && l.rec.Writer.Recovering:
		return true
	}
	return time.Since(latest(l.lost, t.made)) >= after
}

// takeTasks records the results of tasks that the daemon carries out. Results of other tasks, or of
// tasks that don't run, are ignored, so results may be repeated. If the view does not show a task
// yet, the daemon gets it again and reports again.
func (s *Store) takeTasks(ctx context.Context, daemonID string, results []TaskResult) error {
	for _, r := range results {
		if !s.view.worksOn(daemonID, r.OperatorID) {
			continue
		}
		err := etcd.Retry(ctx, fmt.Errorf("result of task %s: %w", r.OperatorID, ErrConflict), func() (bool, error) {
			return s.takeTask(ctx, daemonID, r)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *View) worksOn(daemonID, taskID string) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	o := v.t.tasks[taskID]
	return o != nil && o.rec.RunsOn(daemonID)
}

func (s *Store) takeTask(ctx context.Context, daemonID string, r TaskResult) (bool, error) {
	es, _, err := s.read(ctx, schema.PrefixTasks+r.OperatorID)
	if err != nil || !es[0].Exists() {
		return err == nil, err
	}
	rec, err := decodeEntry[schema.TaskRecord](es[0])
	if err != nil || !rec.RunsOn(daemonID) {
		return err == nil, err
	}
	op, changed, err := s.applyTaskResult(ctx, es[0].Key, &rec, r)
	if err != nil || !changed {
		return err == nil, err
	}
	_, ok, err := s.commit(ctx, []clientv3.Cmp{es[0].Unchanged()}, []clientv3.Op{op})
	return ok, err
}

// applyTaskResult returns the write that a result causes. A replacement ends when its log's record
// changes, so only its error is recorded here.
func (s *Store) applyTaskResult(ctx context.Context, key string, rec *schema.TaskRecord, r TaskResult) (clientv3.Op, bool, error) {
	switch {
	case !rec.IsReplacement() && r.Done:
		op, err := s.putEnded(ctx, key, rec, planner.Done, "")
		return op, true, err
	case !rec.IsReplacement():
		op, err := s.putEnded(ctx, key, rec, planner.Failed, r.Error)
		return op, true, err
	case r.Done || rec.Error == clipText(r.Error):
		return clientv3.Op{}, false, nil
	}
	rec.Error = clipText(r.Error)
	return put(key, *rec), true, nil
}
