package sim

import (
	"slices"
	"time"

	"github.com/gravenio/graven/internal/epochs"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

// member is a replica in the control plane's record, with its daemon and pool.
type member struct {
	id    format.ID
	node  int
	pool  format.ID
	state core.State
	left  uint64 // the version of the set when it was condemned
}

// record is the control plane's record of the log. A restore from a backup brings an earlier
// one back.
type record struct {
	term      format.Term
	version   uint64 // of the set
	set       []member
	learner   *member
	replaces  format.ID
	condemned []member
	seen      map[format.ID]uint64 // the highest incarnation of each pool

	handedOver bool // the log has a successor, and is granted to nobody
}

func (r record) clone() record {
	r.set, r.condemned = slices.Clone(r.set), slices.Clone(r.condemned)
	if r.learner != nil {
		l := *r.learner
		r.learner = &l
	}
	seen := make(map[format.ID]uint64, len(r.seen))
	for k, v := range r.seen {
		seen[k] = v
	}
	r.seen = seen
	return r
}

// makeable says whether a replica may be created anew, empty, according to the record.
func (r *record) makeable(id format.ID) bool {
	i := indexOf(r.set, id)
	return i >= 0 && r.set[i].state != core.Present || r.learner != nil && r.learner.id == id
}

func indexOf(ms []member, id format.ID) int {
	return slices.IndexFunc(ms, func(m member) bool { return m.id == id })
}

// control is the control plane: a record that is changed by compare-and-swap. Requests are
// delayed and repeated, answers get lost, and it can be rolled back to an earlier record.
type control struct {
	w *world
	record
	backups    []record
	seenBefore []record           // records that renewals were answered with
	truth      record             // the record as of the last open or change of the set, not affected by rollbacks
	sets       []record           // version and set of each promotion, not affected by rollbacks
	highest    uint64             // the highest epoch ever granted
	made       []member           // all replicas so far
	joined     map[format.ID]bool // replicas that have been in a set
	deaf       bool               // it receives no requests of writers
	mute       bool               // writers receive none of its answers
}

func newControl(w *world) control {
	c := control{w: w, record: record{version: 1, seen: map[format.ID]uint64{}}, joined: map[format.ID]bool{}}
	for i := range w.cfg.Replicas {
		m := c.reserve(w.nodes[i])
		c.set, c.joined[m.id] = append(c.set, m), true
	}
	c.truth = c.clone()
	return c
}

// reserve adds a new replica on a daemon.
func (c *control) reserve(n *node) member {
	m := member{id: c.w.id('r', len(c.made)+1), node: n.index, pool: n.poolID, state: core.Allocated}
	c.made = append(c.made, m)
	return m
}

// open grants the next epoch. A writer that has the log open is superseded.
func (c *control) open() format.Term {
	c.term = format.Term{Epoch: c.term.Epoch + 1, Nonce: c.w.rng.Uint64()}
	c.highest = max(c.highest, c.term.Epoch)
	return c.term
}

// openAbove grants an epoch above the given one, for a writer that was refused because of it.
func (c *control) openAbove(epoch uint64) format.Term {
	c.term.Epoch = max(c.term.Epoch, epoch)
	return c.open()
}

// outcome is the result of a request: an event for the core, or nil if the request has to be
// repeated.
type outcome func(k *core.Core)

// ask repeats a request until its answer has arrived. The request may arrive twice, even after
// its writer has ended, and the answer may be lost after it took effect.
func (c *control) ask(x *writer, do func() outcome) {
	w := c.w
	w.after(w.between(time.Millisecond, 40*time.Millisecond), func() {
		var answer outcome
		if !c.deaf {
			answer = do()
		}
		if w.faults && w.chance(0.05) {
			w.after(w.between(0, 60*time.Millisecond), func() { do() })
		}
		if answer == nil || c.mute || w.faults && w.chance(0.2) {
			if !x.dead {
				c.ask(x, do) // rule: both quorums until the outcome is known
			}
			return
		}
		w.after(w.between(0, 20*time.Millisecond), func() { x.event(answer) })
	})
}

// stale compares a writer's term with the current one, as each change by a writer does. The
// outcome is final if another writer has the log. A control plane that was rolled back does not
// know this writer.
func (c *control) stale(term format.Term) (outcome, bool) {
	now := c.term
	switch {
	case now.Epoch > term.Epoch: // rule: control compares the epoch
		return func(k *core.Core) { k.Superseded(now) }, true
	case now.Epoch < term.Epoch:
		return nil, true
	case now.Nonce != term.Nonce: // rule: control compares the nonce
		return nil, true // only the replicas can tell which writer is the later one
	}
	return nil, false
}

// makePresent records a replica as present.
func (c *control) makePresent(x *writer, index int, id format.ID) {
	term := x.term
	c.ask(x, func() outcome {
		if out, stale := c.stale(term); stale {
			return out
		}
		i := indexOf(c.set, id)
		if i < 0 {
			return nil
		}
		c.set[i].state = core.Present
		return func(k *core.Core) { k.MadePresent(index) }
	})
}

// replace reserves a learner on a daemon. The writer finds it with its next renewal.
func (c *control) replace(id format.ID, n *node) {
	if c.learner != nil || indexOf(c.set, id) < 0 {
		return
	}
	l := c.reserve(n)
	l.state = core.Learner
	c.learner, c.replaces = &l, id
	c.w.stats.Replacements++
	c.w.note("replica %v is to be replaced by %v on node %d", id, l.id, n.index)
}

// promote puts the learner into the set.
func (c *control) promote(x *writer, learner format.ID, version uint64) {
	term := x.term
	c.ask(x, func() outcome {
		if out, stale := c.stale(term); stale {
			return out
		}
		promoted := func(k *core.Core) { k.Promoted(learner, version+1) }
		switch {
		case c.version == version+1 && indexOf(c.set, learner) >= 0: // an earlier attempt has done it
			return promoted
		case c.version != version: // rule: control compares the set version
			return nil
		case c.learner == nil || c.learner.id != learner:
			return func(k *core.Core) { k.Abandoned(learner) }
		}
		i := indexOf(c.set, c.replaces)
		c.condemn(c.set[i])
		c.w.note("epoch %d: %v has replaced %v, set version %d", term.Epoch, learner, c.replaces, version+1)
		c.set[i], c.joined[learner] = *c.learner, true
		c.set[i].state = core.Present
		c.learner, c.version = nil, version+1
		c.w.stats.Promotions++
		c.truth = c.clone()
		c.sets = append(c.sets, record{version: c.version, set: slices.Clone(c.set)})
		return promoted
	})
}

// abandon drops the learner, as an operator may at any time.
func (c *control) abandon() {
	if c.learner == nil {
		return
	}
	c.w.stats.Abandoned++
	c.w.note("learner %v is abandoned", c.learner.id)
	c.condemn(*c.learner)
	c.learner = nil
}

// condemn has a replica's region removed, unless its seal names it as a member of a newer set.
func (c *control) condemn(m member) {
	m.left = c.version
	c.condemned = append(c.condemned, m)
}

// renew sends a writer the current record.
func (c *control) renew(x *writer) {
	w := c.w
	w.after(w.between(5*time.Millisecond, 50*time.Millisecond), func() {
		if x.dead || x.core.Phase() == core.Over {
			return
		}
		if c.mute || c.deaf {
			c.renew(x)
			return
		}
		if _, stale := c.stale(x.term); !stale && !(w.faults && w.chance(0.1)) {
			now := c.view()
			w.after(w.between(0, 20*time.Millisecond), func() { x.follow(now) })
		} else if c.term.Epoch > x.term.Epoch {
			now := c.term
			w.after(w.between(0, 20*time.Millisecond), func() { x.event(func(k *core.Core) { k.Superseded(now) }) })
		}
		c.renew(x)
	})
}

// view returns the record as a server has it, which may lag behind.
func (c *control) view() *record {
	now := c.clone()
	if c.seenBefore = append(c.seenBefore, now); len(c.seenBefore) > 8 {
		c.seenBefore = c.seenBefore[1:]
	}
	if c.w.faults && c.w.chance(0.2) {
		return &c.seenBefore[c.w.rng.IntN(len(c.seenBefore))]
	}
	return &now
}

// register accepts a daemon, or refuses it if its pool was rolled back and so has lost
// promises.
func (c *control) register(n *node) {
	boot := n.boot
	c.w.after(c.w.between(0, 30*time.Millisecond), func() {
		if n.up() && n.boot == boot {
			c.admit(n)
		}
	})
}

func (c *control) admit(n *node) {
	if n.incarnation < c.seen[n.poolID] { // rule: a rolled-back pool is refused
		c.w.note("node %d is refused: incarnation %d, %d was seen", n.index, n.incarnation, c.seen[n.poolID])
		n.refuse()
		return
	}
	c.seen[n.poolID] = n.incarnation
	if n.powered(n.pool.ConfirmIncarnation) == nil {
		n.registered = true
	}
}

// clean has one condemned replica removed.
func (c *control) clean() {
	if len(c.condemned) == 0 {
		return
	}
	m := c.condemned[c.w.rng.IntN(len(c.condemned))]
	n := c.w.nodes[m.node]
	if n.poolID == m.pool {
		// After a rollback the control plane may condemn a replica that is in the current set
		// and whose seal does not name the set yet. That is a loss like any other.
		member := indexOf(c.truth.set, m.id) >= 0
		if !n.up() || !n.registered || member && !c.w.damageable(m.id) || !n.remove(m) {
			return
		}
		if member {
			c.w.damaged[m.id] = true
		}
	}
	if i := indexOf(c.condemned, m.id); i >= 0 {
		c.condemned = slices.Delete(c.condemned, i, i+1)
	}
}

// backUp stores a copy of the record.
func (c *control) backUp() {
	c.backups = append(c.backups, c.clone())
	if len(c.backups) > 3 {
		c.backups = c.backups[1:]
	}
}

// restore rolls the control plane back to a backup. If it notices this, because etcd has
// another identity then, it continues with epochs above all that were ever granted. If not, it
// grants epochs a second time.
func (c *control) restore() {
	b := c.backups[c.w.rng.IntN(len(c.backups))]
	noticed := c.w.chance(0.5) || c.w.cfg.handovers
	if !c.restorable(&b, noticed) {
		return
	}
	c.rollBack(&b, noticed)
}

func (c *control) rollBack(b *record, noticed bool) {
	c.w.stats.Restores++
	c.w.note("etcd is rolled back to epoch %d, set version %d; noticed: %v", b.term.Epoch, b.version, noticed)
	c.record, c.seenBefore = b.clone(), nil // servers read the whole record again
	if !noticed {
		return
	}
	c.term.Epoch = c.highest // rule: a restore raises the epoch
	if c.w.cfg.handovers {
		c.term.Epoch = (c.highest>>epochs.GenerationShift + 1) << epochs.GenerationShift
	}
	for i, m := range c.set {
		if !c.w.nodes[m.node].holds(m) {
			c.w.damaged[m.id] = true
		}
		c.set[i].state = core.Present // rule: after a restore all replicas count as present
	}
}

// restorable says whether the promises hold after this restore. They don't if a replaced
// replica could answer for a set that it was in, without its seal naming the current set. They
// don't either if as many replicas of an old set as the ack quorum are gone.
func (c *control) restorable(b *record, noticed bool) bool {
	for _, set := range append(c.beyond(b.version), b.set) {
		if c.gone(set) >= c.w.cfg.Ack {
			return false
		}
	}
	for _, n := range c.w.nodes {
		if n.rolledBack && !n.refused {
			return false // the backup may be as old as the pool
		}
	}
	for _, m := range c.made {
		n := c.w.nodes[m.node]
		if indexOf(c.truth.set, m.id) < 0 && c.joined[m.id] && n.holds(m) && n.told[m.id] < c.truth.version {
			return false
		}
	}
	return noticed || c.unnoticeable(b)
}

// beyond returns the sets of all higher versions. A control plane that was rolled back to a
// version may take any of them from a seal.
func (c *control) beyond(version uint64) [][]member {
	var out [][]member
	for _, r := range c.sets {
		if r.version > version {
			out = append(out, r.set)
		}
	}
	return out
}

// gone counts the members that are damaged, or whose regions were removed after they were
// replaced.
func (c *control) gone(set []member) int {
	n := 0
	for _, m := range set {
		if c.w.damaged[m.id] || !c.w.nodes[m.node].holds(m) {
			n++
		}
	}
	return n
}

// unnoticeable says whether the promises hold although nobody notices the restore. For that,
// the set and its states must be unchanged, and no open of the lost time may have written only
// some of its seals, which would outrank later ones.
func (c *control) unnoticeable(b *record) bool {
	for _, m := range b.set {
		if i := indexOf(c.truth.set, m.id); i < 0 || m.state == core.Allocated {
			return false
		}
	}
	for _, x := range c.w.writers {
		if x.term.Epoch > b.term.Epoch && !c.w.model.open[x.term] && x.mayStillSeal() {
			return false
		}
	}
	for _, n := range c.w.nodes {
		if n.sealedInVain(b.term.Epoch) {
			return false
		}
	}
	return true
}

// adopt takes a newer set from a replica's seal, after the control plane was rolled back.
func (c *control) adopt(version uint64, set []format.ID) {
	if version <= c.version {
		return
	}
	c.w.note("the control plane takes set version %d from a seal", version)
	c.condemned = slices.DeleteFunc(c.condemned, func(m member) bool { return slices.Contains(set, m.id) })
	old := c.set
	c.version, c.set = version, nil
	for _, m := range old {
		if !slices.Contains(set, m.id) {
			c.condemn(m)
		}
	}
	for _, id := range set {
		m := c.made[indexOf(c.made, id)]
		if !c.w.nodes[m.node].holds(m) { // it was replaced and removed since then
			c.w.damaged[id] = true
		}
		m.state = core.Present
		c.set = append(c.set, m)
	}
	if l := c.learner; l != nil && slices.Contains(set, l.id) {
		c.learner = nil
	}
	if c.learner != nil && indexOf(c.set, c.replaces) < 0 {
		c.abandon()
	}
}
