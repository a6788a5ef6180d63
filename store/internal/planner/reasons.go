package planner

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/placement"
)

// Urgencies, the most urgent first.
const (
	urgentGone   = iota // a copy is lost or unusable
	urgentRepair        // replicas differ
	urgentUnfit         // a replica takes no writes
	urgentDomain        // replicas may fail together
	urgentDrain
	urgentScrub
	urgentNever // added to the urgency of steps that could not finish
)

// urgency returns the priority of a replacement.
func (r Reason) urgency() int {
	switch r {
	case Lost, Missing, Damaged, Behind, Down:
		return urgentGone
	case ReadOnly:
		return urgentUnfit
	case FailureDomain, Label:
		return urgentDomain
	}
	return urgentDrain
}

// wantsForLog returns the steps that a log needs, or none while a task works on the log. The times
// of conditions run meanwhile, except that of a recovery: a task on a log without a writer opens
// the log, which also recovers it.
func (r *round) wantsForLog(l *Log) []want {
	var ws []want
	for i := range l.Replicas {
		if w, ok := r.wantReplacement(l, &l.Replicas[i]); ok {
			ws = append(ws, w)
		}
	}
	if r.room.logs[l.ID] {
		return nil
	}
	if w, ok := r.wantRecovery(l); ok {
		ws = append(ws, w)
	}
	ws = slices.DeleteFunc(ws, func(w want) bool { return r.inBackoff(w.ID) })
	for i := range ws {
		ws[i].log, ws[i].spare = l, r.copies(l)-l.needed()
	}
	return ws
}

// order returns the step's place in the order. Steps that could not finish come last.
func (w *want) order() int {
	if w.lacks != "" {
		return urgentNever + w.urgent
	}
	return w.urgent
}

// wantReplacement returns the step that replaces a replica, if there is a reason to.
func (r *round) wantReplacement(l *Log, rep *Replica) (want, bool) {
	if rep.Learner {
		return want{}, false
	}
	reason := r.reason(l, rep)
	if reason == "" {
		return want{}, false
	}
	kind := Replace
	if reason == Draining {
		kind = Drain
	}
	return want{Step: Step{
		ID: string(kind) + "-" + rep.ID, Kind: kind, Reason: reason, LogID: l.ID, ReplicaID: rep.ID, DaemonID: rep.DaemonID,
	}, urgent: reason.urgency(), lacks: r.lacks(l, rep)}, true
}

// reason returns why the replica is to be replaced, or "". It checks every condition, so that the
// times of all of them run.
func (r *round) reason(l *Log, rep *Replica) Reason {
	d := r.daemons[rep.DaemonID]
	if d == nil {
		return Lost
	}
	down := !d.Up && r.brake == "" && r.after(fmt.Sprintf("down/%s/%d", d.ID, d.Session))
	damaged := d.Up && rep.Suspect && r.after("suspect/"+rep.ID)
	// The time restarts whenever the replica receives records: then its writer is filling it.
	behind := d.Up && rep.Behind && r.after(fmt.Sprintf("behind/%s/%d", rep.ID, rep.DurableLSN))
	readOnly := d.Up && d.ReadOnly && r.after("read-only/"+d.ID)
	shares := r.shares(l, rep) && r.after("domain/"+rep.ID)
	unlabeled := placement.MissingLabel(&d.Daemon, l.FailureDomain, l.Labels) != "" && r.after("label/"+rep.ID)
	if rep.Postponed {
		down, behind, shares, unlabeled = false, false, false, false
	}
	switch {
	case down:
		return Down
	case !d.Up && d.Draining:
		return Draining
	case !d.Up:
		return ""
	case rep.Missing:
		return Missing
	case damaged:
		return Damaged
	case behind:
		return Behind
	case readOnly:
		return ReadOnly
	case d.Draining:
		return Draining
	case shares:
		return FailureDomain
	case unlabeled:
		return Label
	}
	return ""
}

// after notes that a condition holds, and says whether it has held for the grace time.
func (r *round) after(condition string) bool {
	return r.conditions.heldFor(condition) >= r.limits.Grace
}

// shares says whether an earlier replica of the log is in the same failure domain. So only one of
// two such replicas is replaced.
func (r *round) shares(l *Log, rep *Replica) bool {
	d := r.daemons[rep.DaemonID]
	for i := range l.Replicas {
		other := &l.Replicas[i]
		if other.ID == rep.ID {
			return false
		}
		if o := r.daemons[other.DaemonID]; o != nil && !other.Learner && placement.Share(&d.Daemon, &o.Daemon, l.FailureDomain) {
			return true
		}
	}
	return false
}

// wantRecovery returns the step that recovers a log, if it has no writer and its replicas differ.
func (r *round) wantRecovery(l *Log) (want, bool) {
	if l.Written || !r.differs(l) || r.conditions.heldFor("differs/"+l.ID) < r.limits.RecoverAfter {
		return want{}, false
	}
	w := want{Step: Step{ID: string(Recover) + "-" + l.ID, Kind: Recover, Reason: NoWriter, LogID: l.ID}, urgent: urgentRepair, lacks: r.lacks(l, nil)}
	r.assign(l, &w.Step)
	return w, true
}

// assign sets the replica and daemon that carry out a recovery.
func (r *round) assign(l *Log, s *Step) {
	rep := r.worker(l)
	s.ReplicaID, s.DaemonID = rep.ID, rep.DaemonID
}

// worker returns the replica whose daemon is to recover the log: if possible, one that takes writes
// and whose daemon is below its limit. The log must have a readable replica.
func (r *round) worker(l *Log) (found *Replica) {
	for i := range l.Replicas {
		switch rep := &l.Replicas[i]; {
		case r.serves(rep) && !r.room.full(rep.DaemonID):
			return rep
		case r.here(rep) && (found == nil || r.serves(rep) && !r.serves(found)):
			found = rep
		}
	}
	return found
}

// differs says whether opening the log would repair something: a replica is damaged or behind, or
// the last writer vanished while the replicas were not equal.
func (r *round) differs(l *Log) bool {
	var first *Replica
	for i := range l.Replicas {
		rep := &l.Replicas[i]
		d := r.daemons[rep.DaemonID]
		if d == nil || !d.Up || rep.Learner || rep.Missing {
			continue
		}
		switch {
		case rep.Suspect, rep.Behind:
			return true
		case !rep.Reported:
		case !l.Vanished:
		case first == nil:
			first = rep
		case rep.Epoch != first.Epoch || rep.DurableLSN != first.DurableLSN:
			return true
		}
	}
	return false
}

func (l *Log) learner() *Replica {
	for i := range l.Replicas {
		if l.Replicas[i].Learner {
			return &l.Replicas[i]
		}
	}
	return nil
}

func (l *Log) replica(id string) *Replica {
	for i := range l.Replicas {
		if l.Replicas[i].ID == id {
			return &l.Replicas[i]
		}
	}
	return nil
}
