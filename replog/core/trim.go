package core

import "github.com/gravenio/graven/pmemlog/format"

// maxTrims bounds the trim points that are kept for replicas which don't hold the records up to
// the newest one yet. A replica that is behind all of them can't be trimmed: it runs out of
// space, its session is cut, and it is reset when it reconnects.
const maxTrims = 32

// Trim moves the beginning of the log to a record boundary of the mirror: nothing below it is
// needed any more.
func (c *Core) Trim(to format.TrimPoint) error {
	switch {
	case c.phase == Over:
		return c.err
	case c.phase != Open:
		return ErrNotOpen
	case to.LSN < c.trim.LSN || to.LSN > c.commit: // rule: trim only what is committed
		return ErrTrim
	case to.LSN == c.trim.LSN:
		return nil
	}
	c.trim = to
	if len(c.trims) == maxTrims {
		c.trims = append(c.trims[:0], c.trims[1:]...)
	}
	c.trims = append(c.trims, to)
	c.SendAll() // a replica is trimmed only as far as it holds the log
	for i := range c.replicas {
		c.trimReplica(&c.replicas[i])
	}
	return nil
}

// TrimKept says whether an ack quorum has persisted the newest trim point, so that every later open
// finds it.
func (c *Core) TrimKept() bool {
	return c.quorate(func(r *replica) bool { return r.trimmed >= c.trim.LSN && r.stage != resetting })
}

// trimReplica sends a member the highest trim point up to which it holds the log. Only one Trim
// is under way at a time.
func (c *Core) trimReplica(r *replica) {
	if r.stage != member || r.trims {
		return
	}
	for i := len(c.trims) - 1; i >= 0; i-- {
		t := c.trims[i]
		if t.LSN > r.durable {
			continue
		}
		if t.LSN > r.trimmed {
			r.trims = true
			c.emit(Effect{Kind: Trim, Peer: r.peer, Trim: t})
		}
		return
	}
}

// Trimmed reports that a replica has persisted a trim LSN.
func (c *Core) Trimmed(p Peer, lsn uint64) {
	r := c.current(p)
	if r == nil {
		return
	}
	r.trimmed = max(r.trimmed, lsn) // rule: trim persisted before overwrite
	if r.stage == trimming {
		c.alignAt(r)
		return
	}
	r.trims = false
	c.trimReplica(r)
	c.pump(r)
}
