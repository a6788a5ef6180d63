package planner

import "fmt"

// ends returns the running tasks that are finished, have failed or are no longer needed. A
// replacement is normally finished by the transaction that puts the new replica into the set.
func (r *round) ends() []End {
	var out []End
	for i := range r.v.Operators {
		o := &r.v.Operators[i]
		if o.State != Running {
			continue
		}
		e := End{ID: o.ID}
		switch o.Kind {
		case Replace, Drain:
			e.State, e.Why = r.endOfReplacement(o)
		case Recover:
			e.State, e.Why = r.endOfRecovery(o)
		case Scrub:
			e.State, e.Why = r.endOfScrub(o)
		}
		if e.State != "" {
			out = append(out, e)
		}
	}
	return out
}

func (r *round) endOfReplacement(o *Operator) (State, string) {
	l := r.logs[o.LogID]
	if l == nil {
		return Cancelled, "the log was deleted"
	}
	learner, old := l.replica(o.LearnerID), l.replica(o.ReplicaID)
	switch {
	case learner == nil:
		return Failed, "the new replica was removed from the log"
	case !learner.Learner || old == nil:
		return Done, ""
	}
	stuck := r.stuck(fmt.Sprintf("%s/%d/%d", o.LearnerID, learner.Epoch, learner.DurableLSN))
	d := r.daemons[o.To]
	switch {
	case d == nil:
		return Failed, "the new replica's daemon was removed"
	case d.Draining:
		return Failed, "the new replica's daemon is being drained"
	case o.Reason == Draining && r.daemons[old.DaemonID] != nil && !r.daemons[old.DaemonID].Draining:
		return Cancelled, "the daemon is no longer being drained"
	case o.Reason == Down && r.here(old):
		return Cancelled, "the replica's daemon is up again"
	case o.Reason == Behind && r.here(old) && !old.Behind:
		return Cancelled, "the replica has caught up"
	case o.Reason == Balance && !d.Up:
		return Failed, "the new replica's daemon is down"
	case o.Reason == Balance && r.serves(old) && r.serving(l) < l.members():
		return Cancelled, "another replica needs a repair"
	case stuck:
		return Failed, fmt.Sprintf("no progress for %v", r.limits.Timeout)
	}
	return "", ""
}

// stuck says whether a task has made no progress for too long; at identifies how far it has come.
// It must be called in every plan, so that the time also runs while there is another reason to end
// the task.
func (r *round) stuck(at string) bool { return r.conditions.heldFor("stuck/"+at) >= r.limits.Timeout }

func attempt(o *Operator) string { return fmt.Sprintf("%s/%d", o.ID, o.Attempts) }

func (r *round) endOfRecovery(o *Operator) (State, string) {
	l, stuck := r.logs[o.LogID], r.stuck(attempt(o))
	switch {
	case l == nil:
		return Cancelled, "the log was deleted"
	case l.Written:
		return Done, "a writer has opened the log"
	case !r.differs(l):
		return Done, ""
	}
	if d := r.daemons[o.DaemonID]; d == nil || !d.Up {
		return Failed, "the daemon that was recovering the log is down"
	}
	if stuck {
		return Failed, fmt.Sprintf("not finished within %v", r.limits.Timeout)
	}
	return "", ""
}

// scrubPatience is how long a scrub may take if periodic scrubs are turned off. At an agent's
// default rate of 64 MiB/s it reads 5 TiB in that time.
const scrubPatience = 24 * Hour

func (r *round) endOfScrub(o *Operator) (State, string) {
	limit := r.limits.ScrubEvery // a scrub is slow and reports no progress
	if limit <= 0 {              // periodic scrubs were turned off after it had started
		limit = scrubPatience
	}
	limit = max(limit, r.limits.Timeout)
	scrubbed := r.conditions.heldFor("scrubbed/" + attempt(o))
	switch d := r.daemons[o.DaemonID]; {
	case d == nil:
		return Cancelled, "the daemon was removed"
	case !d.Up:
		return Failed, "the daemon is down"
	case scrubbed >= limit:
		return Failed, fmt.Sprintf("not finished within %v", limit)
	}
	return "", ""
}
