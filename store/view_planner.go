package store

import (
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// Brake returns why the safety limit prevents the start of tasks, or "".
func (v *View) Brake() string {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.Liveness.Brake(view.PlannerLimits(&v.t.Planner.Limits, 0))
}

// planCache keeps the planner's view and updates the daemons and logs that have changed. Only
// the leader's goroutine uses it.
type planCache struct {
	changes *Changes
	view    planner.View
}

// update returns the planner's view of the tables. Views returned earlier do not change.
func (p *planCache) update(t *tables) *planner.View {
	anew, daemons, logs := p.changes.take(t)
	if anew {
		p.view = planner.View{}
	}
	p.view.Daemons = updateSorted(p.view.Daemons, daemons, func(d *planner.Daemon) string { return d.ID }, t.planDaemon)
	p.view.Logs = updateSorted(p.view.Logs, logs, func(l *planner.Log) string { return l.ID }, t.planLog)
	p.view.Operators = t.planTasks()
	now := p.view
	return &now
}

// planView returns the planner's view, computed from scratch.
func (t *tables) planView() *planner.View {
	p := planCache{changes: &Changes{anew: true}}
	return p.update(t)
}

func (t *tables) planTasks() []planner.Operator {
	out := make([]planner.Operator, 0, len(t.Tasks))
	for _, id := range slices.Sorted(maps.Keys(t.Tasks)) {
		o := t.Tasks[id].Rec
		out = append(out, planner.Operator{
			ID: id, Kind: o.Kind, Reason: o.Reason, State: o.State, LogID: o.LogID, ReplicaID: o.ReplicaID, DaemonID: o.DaemonID,
			To: o.To, LearnerID: o.LearnerID, WaitsFor: o.WaitsFor, Attempts: o.Attempts,
		})
	}
	return out
}

// taskMods returns the ModRevisions of the tasks' records.
func (t *tables) taskMods() map[string]int64 {
	mods := make(map[string]int64, len(t.Tasks))
	for id, o := range t.Tasks {
		mods[id] = o.Mod
	}
	return mods
}

func (t *tables) planDaemon(id string) (out planner.Daemon, is bool) {
	d := t.Daemons[id]
	if d == nil || !d.Known() {
		return out, false
	}
	return planner.Daemon{Daemon: t.placeable(id, d), Holds: len(d.Replicas) > 0, Session: d.Session}, true
}

func (t *tables) planLog(id string) (out planner.Log, is bool) {
	l := t.Logs[id]
	if l == nil {
		return out, false
	}
	rec := l.Rec
	out = planner.Log{
		ID: id, AckQuorum: rec.AckQuorum, ReplicaBytes: rec.ReplicaBytes,
		FailureDomain: placement.FailureDomain(rec.Placement.FailureDomain), Transport: rec.Placement.Transport,
		Media: rec.Placement.Media, Labels: rec.Placement.Labels,
		Written:  l.Writer != nil && !l.Writer.Rec.Recovering,
		Vanished: rec.Epoch > 0 && rec.ClosedEpoch != rec.Epoch && (l.Writer == nil || l.Writer.Rec.Recovering),
	}
	lacks := t.Lacks(l)
	for i, r := range rec.Replicas {
		shown := t.Replica(r)
		p := planner.Replica{
			ID: r.ReplicaID, DaemonID: r.DaemonID, Learner: r.State == ReplicaLearner, Operator: r.Operator, Missing: shown.Missing,
			Behind: lacks[i] == LackAll || lacks[i] == LackNewest, Postponed: t.IsReplicaPostponed(rec.Replicas, i),
		}
		if s := shown.Reported; s != nil {
			p.Reported, p.Suspect, p.Epoch, p.DurableLSN = true, s.Suspect, s.Epoch, s.DurableLSN
		}
		out.Replicas = append(out.Replicas, p)
	}
	return out, true
}

// updateSorted returns a copy of rows, which are sorted by ID, in which the rows with changed
// IDs are replaced, inserted or removed. now returns the current row, and false if there is none.
func updateSorted[T any](rows []T, changed map[string]struct{}, id func(*T) string, now func(id string) (row T, is bool)) []T {
	if len(changed) == 0 {
		return rows
	}
	out := make([]T, 0, len(rows)+len(changed))
	for _, c := range slices.Sorted(maps.Keys(changed)) {
		i, found := sort.Find(len(rows), func(i int) int { return strings.Compare(c, id(&rows[i])) })
		out = append(out, rows[:i]...)
		if row, is := now(c); is {
			out = append(out, row)
		}
		if found {
			i++
		}
		rows = rows[i:]
	}
	return append(out, rows...)
}
