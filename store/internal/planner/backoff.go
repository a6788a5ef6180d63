package planner

import "github.com/gravenio/graven/store/placement"

// Pauses before a task may start again. They are not configurable.
const (
	cancelHold = Hour   // after a cancellation
	firstRetry = Minute // after the first failure, doubled with each further one
	lastRetry  = Hour
)

// timeBackoffs runs the pauses of all ended tasks, whether or not they are still needed. A pause
// ends early when the task's reason has ended: if the reason occurs again, it is a new one.
func (r *round) timeBackoffs() {
	for i := range r.v.Operators {
		o := &r.v.Operators[i]
		if !o.State.Ended() {
			continue
		}
		r.conditions.heldFor("ended/" + attempt(o))
		if over := "over/" + attempt(o); !r.stillNeeded(o) || r.conditions.had(over) {
			r.conditions.heldFor(over)
		}
	}
}

// stillNeeded says whether the reason of a task still exists.
func (r *round) stillNeeded(o *Operator) bool {
	if o.Kind == Scrub {
		return true
	}
	l := r.logs[o.LogID]
	if l == nil || o.Reason == Balance { // a repair of the replica has the same ID
		return false
	}
	if o.Kind == Recover {
		return !l.Written && r.differs(l)
	}
	rep := l.replica(o.ReplicaID)
	if rep == nil {
		return false
	}
	d := r.daemons[rep.DaemonID]
	if o.Kind == Drain {
		return d != nil && d.Draining
	}
	return d == nil || !d.Up || d.ReadOnly || rep.Missing || rep.Suspect || rep.Behind || r.shares(l, rep) ||
		placement.MissingLabel(&d.Daemon, l.FailureDomain, l.Labels) != ""
}

// inBackoff says whether the task with this ID is running, or has ended too recently to start
// again.
func (r *round) inBackoff(id string) bool {
	o := r.ops[id]
	switch {
	case o == nil || o.State == Planned:
		return false
	case o.State == Running:
		return true
	case r.conditions.has("over/" + attempt(o)):
		return false
	}
	held := r.conditions.heldFor("ended/" + attempt(o))
	if o.State == Cancelled {
		return held < cancelHold
	}
	return held < min(lastRetry, firstRetry<<min(max(o.Attempts-1, 0), 10))
}
