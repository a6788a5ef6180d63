package core

import (
	"errors"
	"slices"

	"github.com/gravenio/graven/pmemlog/format"
)

// changeStage is the stage of a replacement.
type changeStage uint8

const (
	// learning: the learner is being filled and counts for no quorum.
	learning changeStage = iota
	// joint: the control plane has been asked to change the set, and its answer is not known. A
	// record needs an ack quorum of the old set and one of the new.
	joint
	// switched: the control plane has changed the set. The new set alone counts as soon as an
	// ack quorum of it names the new set in its seals. Until then a writer that was granted the
	// old set would not notice.
	switched
)

// change is the replacement that is under way: the replica with index to replaces the one with
// index from.
type change struct {
	from, to int
	stage    changeStage
}

var (
	errReplaced  = errors.New("has been replaced")
	errAbandoned = errors.New("its replacement was abandoned")
)

// Replace begins to fill a learner that is to replace a replica of the set, and returns the
// learner's index. The driver opens sessions with it as with the others. Another call for the
// same replacement returns the same index. Replace returns ErrReplacing while another
// replacement is under way, and ErrNoReplica if the set has no such replica.
func (c *Core) Replace(r Replacement) (int, error) {
	if c.phase == Over {
		return 0, c.err
	}
	if ch := c.change; ch != nil {
		if c.replicas[ch.to].ID == r.Learner && c.replicas[ch.from].ID == r.Replaces {
			return ch.to, nil
		}
		return 0, ErrReplacing
	}
	from := c.find(r.Replaces)
	if from < 0 {
		return 0, ErrNoReplica
	}
	if c.find(r.Learner) >= 0 {
		return 0, ErrReplacing
	}
	to := c.place(Replica{ID: r.Learner, State: Learner})
	c.change = &change{from: from, to: to}
	c.SendAll() // rule: a replacement ends a deferral
	return to, nil
}

// find returns the index of a replica of the set, or -1.
func (c *Core) find(id format.ID) int {
	for i := range c.replicas {
		if r := &c.replicas[i]; r.voter && r.ID == id {
			return i
		}
	}
	return -1
}

// place gives a new replica an index, that of a retired one if there is one. The numbers of its
// sessions continue, so that events of the retired replica's sessions are ignored.
func (c *Core) place(r Replica) int {
	for i := range c.replicas {
		if old := &c.replicas[i]; old.retired {
			*old = replica{Replica: r, peer: old.peer, reason: errNotYet}
			return i
		}
	}
	i := len(c.replicas)
	c.replicas = append(c.replicas, replica{Replica: r, peer: Peer{Index: i}, reason: errNotYet})
	return i
}

// Joint says whether the control plane has been asked to change the set and its answer is not
// known.
func (c *Core) Joint() bool { return c.change != nil && c.change.stage == joint }

// inSet says whether a replica is in the log's set. While a replacement is under way, that is
// the old set.
func (c *Core) inSet(i int) bool { return c.replicas[i].voter } // rule: a learner does not count

// inNewSet says whether a replica is in the set as it will be after the replacement.
func (c *Core) inNewSet(i int) bool {
	return i == c.change.to || c.replicas[i].voter && i != c.change.from
}

// set returns the replicas that seals name: the set that the control plane is known to have.
func (c *Core) set() []format.ID {
	member := c.inSet
	if c.change != nil && c.change.stage == switched {
		member = c.inNewSet
	}
	var ids []format.ID
	for i := range c.replicas {
		if member(i) {
			ids = append(ids, c.replicas[i].ID)
		}
	}
	return ids
}

// advanceChange takes the next step of a replacement if its condition is met.
func (c *Core) advanceChange() {
	ch := c.change
	switch {
	case ch == nil:
	case ch.stage == learning && c.readyForJoint():
		ch.stage = joint
		c.emit(Effect{Kind: Promote, Peer: c.replicas[ch.to].peer, SetVersion: c.cfg.SetVersion})
	case ch.stage == switched && (c.newSetKnown() || c.phase != Open):
		c.finishChange()
	}
}

// readyForJoint says whether an ack quorum of the new set holds all that is committed, since
// nothing commits without such a quorum from then on. For a log that goes on after an accepted
// loss and can't open with the remaining replicas, it is enough that the learner holds the
// whole log.
func (c *Core) readyForJoint() bool {
	if c.replicas[c.change.to].stage != member { // rule: a learner is sealed before the set changes
		return false
	}
	if c.phase != Open {
		return c.phase == Aligning && c.forced
	}
	lsn, ok := c.durableOf(c.inNewSet)
	return ok && lsn >= c.commit // rule: a learner has caught up before the set changes
}

// namesSet says whether a replica's seal names the set that the control plane is known to have.
// If all replicas of a quorum do, a writer that was granted an older set finds out from one of
// them. Right after a change, replicas whose seals name the old set still count for the old
// set's part of the joint quorum.
func (c *Core) namesSet(r *replica) bool {
	return r.setVersion == c.cfg.SetVersion || c.change != nil && c.change.stage == switched
}

// newSetKnown says whether an ack quorum of the new set names the new set in its seals.
func (c *Core) newSetKnown() bool {
	n := 0
	for i := range c.replicas {
		if r := &c.replicas[i]; c.inNewSet(i) && r.sealed && r.setVersion == c.cfg.SetVersion {
			n++
		}
	}
	return n >= c.cfg.AckQuorum // rule: seals name the new set
}

// Promoted reports that the control plane has put the learner into the set, and the version of
// the new set.
func (c *Core) Promoted(learner format.ID, setVersion uint64) {
	ch := c.change
	if c.phase == Over || ch == nil || ch.stage == switched || c.replicas[ch.to].ID != learner {
		return
	}
	ch.stage = switched
	c.replicas[ch.to].State = Present
	c.cfg.SetVersion, c.seal.SetVersion = setVersion, setVersion
	c.seals = slices.Clone(c.seals) // effects that were emitted before point to the old slice
	for i := range c.seals {
		if c.seals[i].Fence() == c.seal.Fence() {
			c.seals[i].SetVersion = setVersion
		}
	}
	for i := range c.replicas {
		c.reseal(&c.replicas[i])
	}
	c.advance()
}

// reseal has a member name the current replica set in its seal.
func (c *Core) reseal(r *replica) {
	if r.stage != member || r.reseals || r.setVersion == c.cfg.SetVersion {
		return
	}
	r.reseals = true
	c.emit(Effect{Kind: Reseal, Peer: r.peer, SetVersion: c.cfg.SetVersion, Seal: &Sealing{Set: c.set()}})
}

// Resealed reports that a replica has persisted the replica set in its seal.
func (c *Core) Resealed(p Peer, setVersion uint64) {
	r := c.current(p)
	if r == nil || !r.reseals {
		return
	}
	r.reseals, r.setVersion = false, setVersion
	if r.leaving {
		c.cut(r, errReplaced)
		return
	}
	c.reseal(r)
	c.advance()
}

// finishChange makes the new set the only one that counts. The session of the replaced replica
// ends only after it has been sent the new set, if it is connected.
func (c *Core) finishChange() {
	from, to := &c.replicas[c.change.from], &c.replicas[c.change.to]
	from.voter, to.voter = false, true
	c.change = nil
	c.leave(from, errReplaced)
	c.advance()
}

// Abandoned reports that the control plane has dropped the learner: it will never be in the
// set.
func (c *Core) Abandoned(learner format.ID) {
	ch := c.change
	if c.phase == Over || ch == nil || ch.stage == switched || c.replicas[ch.to].ID != learner {
		return
	}
	c.change = nil
	c.leave(&c.replicas[ch.to], errAbandoned)
	c.advance()
}

// Shown takes the replica set and the learner, or the zero ID, from a record that the control
// plane returned for another reason. The record may settle a replacement: the answer to Promote
// was lost, or an operator has dropped the learner.
//
// The record may be outdated, since a server may lag behind. An outdated record does no harm
// while the learner counts for no quorum. While the change is joint, a record without the
// learner may be from before it was added: only the answer to Promote can tell.
func (c *Core) Shown(setVersion uint64, set []format.ID, learner format.ID) {
	ch := c.change
	if ch == nil || c.replicas[ch.to].ID == learner {
		return
	}
	id := c.replicas[ch.to].ID
	in := slices.Contains(set, id)
	switch {
	case in && setVersion == c.cfg.SetVersion+1:
		c.Promoted(id, setVersion)
	case !in && setVersion == c.cfg.SetVersion && ch.stage == learning: // rule: an outdated record ends no change
		c.Abandoned(id)
	}
}

// leave ends a replica's part in the log.
func (c *Core) leave(r *replica, why error) {
	r.leaving = true
	switch {
	case r.stage == away:
		c.retire(r)
	case !r.reseals:
		c.cut(r, why)
	}
}

func (c *Core) retire(r *replica) {
	r.leaving, r.retired, r.sealed = false, true, false
	c.emit(Effect{Kind: Retired, Peer: r.peer})
}
