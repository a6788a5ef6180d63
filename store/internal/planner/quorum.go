package planner

import "fmt"

// lacks returns why a step on a log could not finish, as text for users, or "". of is the replica
// that is to be replaced, or nil. A step that can't finish must not start: it would occupy space
// for a learner, fail, and be retried again and again.
func (r *round) lacks(l *Log, of *Replica) string {
	if n := r.readable(l); n < l.needed() {
		return fmt.Sprintf("more replicas: %d of %d readable, %d needed to find all acknowledged records (see graven log recover --help)",
			n, l.members(), l.needed())
	}
	if l.Written && of != nil {
		return r.lacksForWriter(l, of)
	}
	if n, must := r.serving(l), max(l.needed(), l.AckQuorum); n < must {
		return fmt.Sprintf("more replicas: %d of %d writable, %d needed to open the log", n, l.members(), must)
	}
	return ""
}

// lacksForWriter is lacks for a replacement that a writer carries out. The writer has all records,
// so only the new set needs an ack quorum of writable replicas. Without a writer the log has to be
// opened first, and a learner doesn't count for that.
func (r *round) lacksForWriter(l *Log, of *Replica) string {
	n := r.serving(l)
	if r.serves(of) {
		n--
	}
	if n+1 >= l.AckQuorum {
		return ""
	}
	return fmt.Sprintf("more replicas: %d of the %d other replicas writable, %d needed for the writer to continue with the new one",
		n, l.members()-1, l.AckQuorum-1)
}

// copies counts the replicas that hold all acknowledged records.
func (r *round) copies(l *Log) int {
	return count(l, func(rep *Replica) bool { return r.here(rep) && !rep.Behind && !rep.Suspect })
}

// readable counts the replicas that can be read. It includes those that are behind, because an open
// fills them.
func (r *round) readable(l *Log) int { return count(l, r.here) }

// serving counts the replicas that can acknowledge records. A replica in a read-only pool can't
// even be fenced.
func (r *round) serving(l *Log) int { return count(l, r.serves) }

func count(l *Log, counts func(*Replica) bool) int {
	n := 0
	for i := range l.Replicas {
		if counts(&l.Replicas[i]) {
			n++
		}
	}
	return n
}

// here says whether a replica of the set can be read.
func (r *round) here(rep *Replica) bool {
	d := r.daemons[rep.DaemonID]
	return d != nil && d.Up && !rep.Learner && !rep.Missing
}

// serves says whether a replica of the set takes writes.
func (r *round) serves(rep *Replica) bool {
	return r.here(rep) && !r.daemons[rep.DaemonID].ReadOnly
}

// members returns the size of the log's replica set.
func (l *Log) members() int { return count(l, func(rep *Replica) bool { return !rep.Learner }) }

// needed returns how many replicas must be readable to open the log without accepting data loss.
// Each acknowledged record is on an ack quorum of replicas, so fewer than that may be unreadable.
func (l *Log) needed() int { return l.members() - l.AckQuorum + 1 }
