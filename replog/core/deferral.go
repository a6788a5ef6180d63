package core

import "slices"

// A message costs a daemon a sync, whatever its size. So while appends follow each other closely,
// the replicas beyond the ack quorum are deferred: they get the records of many appends in one
// message. To every other rule, a deferred replica is merely a slow one.
//
// A trial chooses these replicas. All replicas get each record at once, and those that are most
// often too late for a commit are deferred. Whatever ends a deferral begins the next trial.

// TickMillis is the time between two calls of [Core.Tick], in milliseconds.
const TickMillis = 2

const (
	catchUpTicks  = 10        // after so many, the deferred replicas get what they lack
	deferralTicks = 500       // after so many, a deferral ends: other replicas may be the fastest by then
	catchUpBytes  = 512 << 10 // a deferred replica that lacks so many gets them at once
)

// deferral is the state of a trial, and of the deferral that follows it.
type deferral struct {
	commits int    // of the trial
	ticks   int    // of the deferral
	tail    uint64 // at the last tick
	due     uint64 // the deferred replicas are sent all below
}

// Deferring says whether replicas are deferred. The driver calls [Core.Tick] for as long.
func (c *Core) Deferring() bool {
	return c.phase == Open && c.cfg.DeferAfter > 0 && c.deferral.commits == c.cfg.DeferAfter
}

// Tick reports that TickMillis have passed.
func (c *Core) Tick() {
	if !c.Deferring() { // rule: the tick ends a deferral
		return
	}
	d := &c.deferral
	paused := c.tail == d.tail // rule: a pause ends a deferral
	late := c.commit < d.tail  // rule: a late record ends a deferral
	d.tail = c.tail
	switch d.ticks++; {
	case paused || late || d.ticks == deferralTicks:
		c.SendAll()
	case d.ticks%catchUpTicks == 0: // rule: a deferred replica catches up
		d.due = c.tail
		c.pumpAll()
	}
}

// SendAll ends a deferral: each replica is sent what it lacks.
func (c *Core) SendAll() {
	deferring := c.Deferring()
	c.deferral = deferral{}
	for i := range c.replicas {
		c.replicas[i].deferred, c.replicas[i].missed = false, 0
	}
	if deferring {
		c.pumpAll()
	}
}

// ByCard reports that a network card writes the ring in this session. Such messages are cheap, so
// none is held back, and no replica is deferred while the session lasts.
func (c *Core) ByCard(p Peer) {
	if r := c.current(p); r != nil {
		r.byCard = true
	}
}

// mostDeferred returns how many bytes a deferred replica lacks at most before it is sent them. The
// share of the ring keeps appends from overrunning the replica.
func (c *Core) mostDeferred() uint64 {
	if c.cfg.DeferAfter <= 0 {
		return 0
	}
	return min(catchUpBytes, c.cfg.Capacity/4)
}

// heldBack returns how many bytes wait only because the replica is deferred.
func (c *Core) heldBack(r *replica) uint64 {
	if !r.deferred || r.sent < c.deferral.due || c.tail-r.sent >= c.mostDeferred() {
		return 0
	}
	return c.tail - r.sent
}

// mayDefer says whether the whole set works, and has more replicas than a commit needs. Since the
// ack quorum is a majority, at least two replicas are never deferred.
func (c *Core) mayDefer() bool {
	if c.cfg.DeferAfter <= 0 || c.change != nil || len(c.cfg.Replicas) == c.cfg.AckQuorum {
		return false
	}
	for i := range c.replicas {
		if r := &c.replicas[i]; r.voter && (r.stage != member || r.State != Present || !c.namesSet(r) || r.byCard) {
			return false
		}
	}
	return true
}

// countCommit counts a commit for the trial, and begins the deferral after the last one.
func (c *Core) countCommit() {
	if c.Deferring() || !c.mayDefer() {
		return
	}
	for i := range c.replicas {
		if r := &c.replicas[i]; r.durable < c.commit {
			r.missed++
		}
	}
	if c.deferral.commits++; c.Deferring() {
		c.deferral.tail = c.tail
		for range len(c.cfg.Replicas) - c.cfg.AckQuorum {
			c.slowest().deferred = true
		}
	}
}

// slowest returns the replica that has missed the most commits, of those that are not deferred.
// Among equals it is the one that is furthest behind.
func (c *Core) slowest() (slowest *replica) {
	for i := range slices.Backward(c.replicas) {
		r := &c.replicas[i]
		if r.voter && !r.deferred && (slowest == nil || r.missed > slowest.missed || r.missed == slowest.missed && r.durable < slowest.durable) {
			slowest = r
		}
	}
	return slowest
}
