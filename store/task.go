package store

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/planner"
)

// OperatorRemoveReplica is the kind of the tasks that remove condemned replicas. They have no
// record of their own.
const OperatorRemoveReplica planner.Kind = "remove-replica"

// Reasons that the planner does not use.
const (
	ReasonRequested planner.Reason = "requested" // by an operator, or the log's writer
	ReasonCondemned planner.Reason = "condemned"
)

// maxEnded limits how many ended tasks are kept.
const maxEnded = 1000

// Operator is a task of the control plane. The API calls tasks operators.
type Operator = schema.Operator

// taskRow is a task's record in the view.
type taskRow struct {
	rec *schema.TaskRecord
	mod int64
}

// beginTask completes the record of a task that starts. The key may have the record of an earlier
// attempt, or of the planned task.
func beginTask(o *schema.TaskRecord, e etcd.Entry) error {
	now := time.Now().UTC()
	o.CreatedAt, o.StartedAt, o.Attempts = now, now, 1
	if !e.Exists() {
		return nil
	}
	before, err := txn.Decode[schema.TaskRecord](e)
	o.Attempts += before.Attempts
	if before.State == planner.Planned {
		o.CreatedAt = before.CreatedAt
	}
	return err
}

// endTask completes the record of a task that has ended.
func endTask(o *schema.TaskRecord, state planner.State, why string) {
	o.State, o.EndedAt, o.WaitsFor = state, time.Now().UTC(), ""
	if why != "" {
		o.Error = clipText(why)
	}
}

// clipText shortens a text to its limit.
func clipText(text string) string {
	return words.Clip(text, maxText)
}

func (t *tables) setTask(id string, rec *schema.TaskRecord, mod int64) {
	t.removeTask(id)
	rec.OperatorID = id
	t.tasks[id] = &taskRow{rec: rec, mod: mod}
	t.listTask(id)
	if rec.Kind == planner.MoveCopy && rec.State == planner.Running {
		t.copyMoves[rec.CopyID] = rec
	}
	if rec.IsAssigned() {
		t.row(daemonOfDisk(rec.DaemonID)).work[id] = rec
	}
}

func (t *tables) removeTask(id string) {
	o := t.tasks[id]
	if o == nil {
		return
	}
	delete(t.tasks, id)
	delete(t.copyMoves, o.rec.CopyID)
	t.listTask(id)
	if d := t.daemons[daemonOfDisk(o.rec.DaemonID)]; d != nil {
		delete(d.work, id)
		t.refresh(daemonOfDisk(o.rec.DaemonID))
	}
}

// Operators returns all tasks, including removals of condemned replicas, sorted by ID, and the
// revision.
func (v *View) Operators() ([]Operator, int64) {
	return v.OperatorsAfter("", math.MaxInt, func(*Operator) bool { return true })
}

// OperatorsAfter returns up to n tasks after the one with this ID ("" for the first page) for which
// keep is true, sorted by ID, and the revision.
func (v *View) OperatorsAfter(last string, n int, keep func(*Operator) bool) ([]Operator, int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var out []Operator
	v.t.taskIDs.Ascend(last, func(id string) bool {
		if o, is := v.t.operator(id); is && id != last && keep(&o) {
			out = append(out, o)
		}
		return len(out) < n
	})
	return out, v.revision
}

// listTask must be called after a task, or the removal of a condemned replica, was set or
// removed.
func (t *tables) listTask(id string) {
	if _, is := t.operator(id); is {
		t.taskIDs.Insert(id)
	} else {
		t.taskIDs.Delete(id)
	}
}

// OperatorSort is the key of CountOperators.
type OperatorSort struct{ Kind, State string }

// CountOperators counts the tasks that have a record. Daemon.Condemned counts the removals of
// condemned replicas, which have none.
func (v *View) CountOperators() map[OperatorSort]int {
	v.mu.RLock()
	defer v.mu.RUnlock()
	n := make(map[OperatorSort]int)
	for _, o := range v.t.tasks {
		n[OperatorSort{string(o.rec.Kind), string(o.rec.State)}]++
	}
	return n
}

// Operator returns one task, and false if there is none with this ID.
func (v *View) Operator(id string) (Operator, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.operator(id)
}

// operator returns a recorded task, or the removal of a condemned replica.
func (t *tables) operator(id string) (Operator, bool) {
	if o := t.tasks[id]; o != nil {
		return o.rec.Operator, true
	}
	replicaID, _ := strings.CutPrefix(id, removalID(""))
	daemonID, ok := t.condemned[replicaID]
	if !ok {
		return Operator{}, false
	}
	d := t.daemons[daemonID]
	c := d.condemned[replicaID]
	return t.removal(daemonID, d, replicaID, &c), true
}

// operator returns a recorded task, or the removal of a replica that is condemned on the daemon.
func (v *View) operator(id, on string) (Operator, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if o := v.t.tasks[id]; o != nil {
		return o.rec.Operator, true
	}
	replicaID, _ := strings.CutPrefix(id, string(OperatorRemoveReplica)+"-")
	d := v.t.daemons[on]
	if d == nil {
		return Operator{}, false
	}
	c, ok := d.condemned[replicaID]
	if !ok {
		return Operator{}, false
	}
	return v.t.removal(on, d, replicaID, &c), true
}

// removal returns the task that removes a condemned replica.
func (t *tables) removal(daemonID string, d *daemonRow, replicaID string, c *schema.CondemnedRecord) Operator {
	o := Operator{
		OperatorID: removalID(replicaID), Kind: OperatorRemoveReplica, Reason: ReasonCondemned, State: planner.Running,
		LogID: c.LogID, ReplicaID: replicaID, DaemonID: daemonID, Attempts: 1, CreatedAt: c.Since, StartedAt: c.Since,
	}
	if l := t.logs[c.LogID]; l != nil {
		o.LogName = l.rec.Name
	}
	if d.live == nil {
		o.State, o.WaitsFor, o.StartedAt, o.Attempts = planner.Planned, "daemon "+daemonID+", which is down", time.Time{}, 0
	}
	return o
}

func removalID(replicaID string) string { return StepRemoveReplica + "-" + replicaID }

// planned returns steps for the tasks that the daemon carries out.
func (t *tables) planned(d *daemonRow, after time.Duration) []Step {
	var steps []Step
	for _, id := range slices.Sorted(maps.Keys(d.work)) {
		switch o := d.work[id]; {
		case len(steps) == recoveriesPerAnswer:
			return steps
		case o.Kind == planner.Scrub:
			steps = append(steps, Step{OperatorID: id, Kind: StepScrub})
		case t.logs[o.LogID] != nil && t.recoverable(t.logs[o.LogID], after):
			steps = append(steps, Step{OperatorID: id, Kind: StepRecoverLog, LogID: o.LogID, ReplicaID: o.ReplicaID})
		}
	}
	return steps
}

// replacementSteps returns the steps for the log's writer while the log has a learner.
func replacementSteps(l *schema.LogRecord, logID string) []Step {
	learner := l.Learner()
	if learner == nil {
		return nil
	}
	return []Step{{
		OperatorID: learner.TaskID(logID), Kind: StepReplaceReplica, LogID: logID, ReplicaID: learner.ReplicaID, SetVersion: l.SetVersion,
	}}
}

// The names of this package's code for what the API calls operators and steps.
type (
	// Task is work that the control plane has scheduled.
	Task = Operator
	// Assignment is a task in the form in which a daemon or a writer receives it.
	Assignment = Step
	// TaskResult is the result that the daemon or the writer reports.
	TaskResult = StepResult
)
