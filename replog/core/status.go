package core

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/pmemlog/format"
)

// ReplicaStatus is what the core knows of one replica, for logs and metrics.
type ReplicaStatus struct {
	Replica
	Index     int
	Stage     string // away, fencing, reported, trimming, resetting, aligning, filling, sealing or member
	Counts    bool   // its acknowledgements count
	Replacing bool   // another replica is to replace it
	Durable   uint64
	Trimmed   uint64
	Lag       uint64 // bytes of the log that it has not acknowledged
	Deferred  uint64 // those of them that the writer holds back because the replica is deferred
	Reason    error  // why it is away, or nil
	Settled   bool   // nothing is under way that would change it: it counts and has everything, or could not be reached, or is a learner
}

// Status returns the state of each replica of the set and of the learner, in the order of their
// indices.
func (c *Core) Status() []ReplicaStatus {
	out := make([]ReplicaStatus, 0, len(c.replicas))
	for i := range c.replicas {
		r := &c.replicas[i]
		if r.retired || r.leaving {
			continue
		}
		s := ReplicaStatus{
			Replica: r.Replica, Index: i, Stage: stageNames[r.stage], Counts: r.sealed && r.State == Present && r.stage == member,
			Replacing: c.change != nil && c.change.from == i,
			Durable:   r.durable, Trimmed: r.trimmed, Lag: c.tail - min(c.tail, r.durable), Deferred: c.heldBack(r), Reason: r.reason,
		}
		s.Settled = !r.voter || s.Counts && s.Lag == 0 || r.stage == away && r.reason != errNotYet //nolint:errorlint // it is never wrapped
		out = append(out, s)
	}
	return out
}

// Copies returns the replicas that have acknowledged the log up to lsn in this term, connected
// or not. It is nil unless the log is open.
func (c *Core) Copies(lsn uint64) []format.ID {
	if c.phase != Open {
		return nil
	}
	var ids []format.ID
	for i := range c.replicas {
		if r := &c.replicas[i]; !r.retired && !r.leaving && r.State != Allocated && r.sealed && r.durable >= lsn {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// Untouched says whether the log is still as this writer found it: it has committed no record
// of its own and no operator has accepted a loss.
func (c *Core) Untouched() bool { return c.phase == Open && c.commit == c.seal.T && !c.forced }

// MayMake says whether the driver may create the replica's region when it opens a session. It
// may while the replica has acknowledged nothing; after it was sealed, a missing region means
// lost records.
func (c *Core) MayMake(index int) bool {
	r := &c.replicas[index]
	return r.State != Present && !r.everSealed // rule: a present replica is never created again
}

// Replacing returns the replacement that is under way.
func (c *Core) Replacing() (Replacement, bool) {
	if c.change == nil {
		return Replacement{}, false
	}
	return Replacement{Learner: c.replicas[c.change.to].ID, Replaces: c.replicas[c.change.from].ID}, true
}

// SetVersion returns the version of the replica set that the control plane is known to have.
func (c *Core) SetVersion() uint64 { return c.cfg.SetVersion }

// Waiting describes what keeps the log from opening or committing: each replica of the set that
// does not work, and why. It is empty when an ack quorum works.
func (c *Core) Waiting() string {
	if s := c.lacking(c.inSet); s != "" {
		return s
	}
	if c.change == nil || c.change.stage == learning {
		return ""
	}
	if s := c.lacking(c.inNewSet); s != "" {
		return "the control plane has not confirmed a replacement yet, so the new replica set needs an ack quorum, too: " + s
	}
	return ""
}

// Stalled says whether an open log commits nothing because too few replicas work. Waiting
// describes which.
func (c *Core) Stalled() bool {
	return c.phase == Open && !c.Guarded(func(int) bool { return true })
}

// Guarded says whether the replicas that answer, given by their index, are so many that another
// writer can't have opened the log without fencing one of them.
func (c *Core) Guarded(answers func(index int) bool) bool {
	return c.quorate(func(r *replica) bool { return r.stage == member && r.State != Allocated && answers(r.peer.Index) })
}

// quorate says whether something holds for an ack quorum of the replica set. While the set is being
// changed, it must hold for one of the new set, too.
func (c *Core) quorate(holds func(r *replica) bool) bool {
	enough := func(in func(i int) bool) bool {
		n := 0
		for i := range c.replicas {
			if in(i) && holds(&c.replicas[i]) {
				n++
			}
		}
		return n >= c.cfg.AckQuorum
	}
	return enough(c.inSet) && (c.change == nil || c.change.stage == learning || enough(c.inNewSet))
}

// lacking describes the replicas that don't work, if fewer than the ack quorum do.
func (c *Core) lacking(in func(i int) bool) string {
	var parts []string
	working, n := 0, 0
	for i := range c.replicas {
		if !in(i) {
			continue
		}
		n++
		if s := c.problem(&c.replicas[i]); s != "" {
			parts = append(parts, s)
			continue
		}
		working++
	}
	if working >= c.cfg.AckQuorum {
		return ""
	}
	return fmt.Sprintf("%d of %d replicas needed: %s", c.cfg.AckQuorum, n, strings.Join(parts, "; "))
}

// problem describes why a replica does not work; it returns "" for one that does.
func (c *Core) problem(r *replica) string {
	what := stageNames[r.stage]
	switch {
	case r.stage == member && r.State == Allocated:
		what = "ready, but the control plane has not recorded it as present yet"
	case r.stage == member:
		return ""
	case r.stage == away:
		what = r.reason.Error()
	case r.stage == reported && r.report.Suspect():
		what = fmt.Sprintf("has lost records: its log ends at %v, it once held up to %v (epoch/LSN)", r.report.Last, r.report.Evidence)
	case r.stage == reported:
		what = fmt.Sprintf("answers, its log ends at %v (epoch/LSN)", r.report.Last)
	}
	return fmt.Sprintf("%s: %s", c.Title(r.ID), what)
}

// Title names a replica in texts, with its daemon if that is known.
func (c *Core) Title(id format.ID) string {
	if c.cfg.Daemon == nil || c.cfg.Daemon(id) == "" {
		return "replica " + id.String()
	}
	return "replica " + id.String() + " on " + c.cfg.Daemon(id)
}
