package store

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// OperatorRemoveReplica is the kind of the tasks that remove condemned replicas. They have no
// record of their own.
const OperatorRemoveReplica planner.Kind = "remove-replica"

// Reasons that the planner does not use.
const (
	ReasonRequested                = view.ReasonRequested
	ReasonCondemned planner.Reason = "condemned"
)

// maxEnded limits how many ended tasks are kept.
const maxEnded = 1000

// Operator is a task of the control plane. The API calls tasks operators.
type Operator = schema.Operator

func (t *tables) setTask(id string, rec *schema.TaskRecord, mod int64) {
	t.removeTask(id)
	rec.OperatorID = id
	t.Tasks[id] = &view.TaskRow{Rec: rec, Mod: mod}
	t.listTask(id)
	if rec.Kind == planner.MoveCopy && rec.State == planner.Running {
		t.copies.SetMove(rec.CopyID, rec)
	}
	if rec.IsAssigned() {
		t.row(copies.DaemonOfDisk(rec.DaemonID)).Work[id] = rec
	}
}

func (t *tables) removeTask(id string) {
	o := t.Tasks[id]
	if o == nil {
		return
	}
	delete(t.Tasks, id)
	t.copies.SetMove(o.Rec.CopyID, nil)
	t.listTask(id)
	if d := t.Daemons[copies.DaemonOfDisk(o.Rec.DaemonID)]; d != nil {
		delete(d.Work, id)
		t.refresh(copies.DaemonOfDisk(o.Rec.DaemonID))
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
	v.core.RLock()
	defer v.core.RUnlock()
	var out []Operator
	v.t.taskIDs.Ascend(last, func(id string) bool {
		if o, is := v.t.operator(id); is && id != last && keep(&o) {
			out = append(out, o)
		}
		return len(out) < n
	})
	return out, v.core.At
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
	v.core.RLock()
	defer v.core.RUnlock()
	n := make(map[OperatorSort]int)
	for _, o := range v.t.Tasks {
		n[OperatorSort{string(o.Rec.Kind), string(o.Rec.State)}]++
	}
	return n
}

// Operator returns one task, and false if there is none with this ID.
func (v *View) Operator(id string) (Operator, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.operator(id)
}

// operator returns a recorded task, or the removal of a condemned replica.
func (t *tables) operator(id string) (Operator, bool) {
	if o := t.Tasks[id]; o != nil {
		return o.Rec.Operator, true
	}
	replicaID, _ := strings.CutPrefix(id, removalID(""))
	daemonID, ok := t.condemned[replicaID]
	if !ok {
		return Operator{}, false
	}
	d := t.Daemons[daemonID]
	c := d.Condemned[replicaID]
	return t.removal(daemonID, d, replicaID, &c), true
}

// operator returns a recorded task, or the removal of a replica that is condemned on the daemon.
func (v *View) operator(id, on string) (Operator, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	if o := v.t.Tasks[id]; o != nil {
		return o.Rec.Operator, true
	}
	replicaID, _ := strings.CutPrefix(id, string(OperatorRemoveReplica)+"-")
	d := v.t.Daemons[on]
	if d == nil {
		return Operator{}, false
	}
	c, ok := d.Condemned[replicaID]
	if !ok {
		return Operator{}, false
	}
	return v.t.removal(on, d, replicaID, &c), true
}

// removal returns the task that removes a condemned replica.
func (t *tables) removal(daemonID string, d *view.DaemonRow, replicaID string, c *schema.CondemnedRecord) Operator {
	o := Operator{
		OperatorID: removalID(replicaID), Kind: OperatorRemoveReplica, Reason: ReasonCondemned, State: planner.Running,
		LogID: c.LogID, ReplicaID: replicaID, DaemonID: daemonID, Attempts: 1, CreatedAt: c.Since, StartedAt: c.Since,
	}
	if l := t.Logs[c.LogID]; l != nil {
		o.LogName = l.Rec.Name
	}
	if d.Live == nil {
		o.State, o.WaitsFor, o.StartedAt, o.Attempts = planner.Planned, "daemon "+daemonID+", which is down", time.Time{}, 0
	}
	return o
}

func removalID(replicaID string) string { return StepRemoveReplica + "-" + replicaID }

// planned returns steps for the tasks that the daemon carries out.
func (t *tables) planned(d *view.DaemonRow, after time.Duration) []Step {
	var steps []Step
	for _, id := range slices.Sorted(maps.Keys(d.Work)) {
		switch o := d.Work[id]; {
		case len(steps) == recoveriesPerAnswer:
			return steps
		case o.Kind == planner.Scrub:
			steps = append(steps, Step{OperatorID: id, Kind: StepScrub})
		case t.Logs[o.LogID] != nil && t.Recoverable(t.Logs[o.LogID], after):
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
