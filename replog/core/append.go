package core

import (
	"errors"
	"slices"

	"github.com/gravenio/graven/pmemlog/format"
)

var (
	errOverrun  = errors.New("is behind by more than the ring's capacity: the writer reconnects and fills it again")
	errNoMemory = errors.New("is behind by more than the writer has memory for: the writer reconnects and fills it again")
)

// Admit makes room for n bytes at the tail, padding included. It returns ErrFull when the ring
// has no room. It cuts each session that still has to send bytes which the append will
// overwrite in the mirror; the driver must carry out these Cut effects before it writes to the
// mirror.
func (c *Core) Admit(n uint64) error {
	switch {
	case c.phase == Over:
		return c.err
	case c.phase != Open:
		return ErrNotOpen
	case n > c.Free():
		return ErrFull
	}
	if c.tail+n <= c.cfg.Capacity {
		return nil
	}
	c.cutBelow(c.tail+n-c.cfg.Capacity, errOverrun) // the append overwrites all below in the mirror
	return nil
}

// cutBelow cuts each session that still has to send bytes below an LSN.
func (c *Core) cutBelow(lost uint64, why error) {
	for i := range c.replicas {
		if r := &c.replicas[i]; r.stage > reported && r.needs() < lost {
			c.cut(r, why)
		}
	}
}

// Unneeded returns an LSN below which nothing reads the mirror any more. Up to most bytes below the
// trim LSN stay for replicas that are behind, and at least as many as may be deferred. It cuts the
// sessions of those that need more; the driver must carry out these Cut effects before it frees the memory.
func (c *Core) Unneeded(most uint64) uint64 {
	if c.phase != Open {
		return 0
	}
	most = max(most, 2*c.mostDeferred()) // one send is under way, and the next one is deferred
	c.cutBelow(c.trim.LSN-min(most, c.trim.LSN), errNoMemory)
	below := c.trim.LSN
	for i := range c.replicas {
		if r := &c.replicas[i]; r.stage > reported {
			below = min(below, r.needs()) // rule: the mirror keeps what a session has to send
		}
	}
	return below
}

// needs returns the lowest LSN that the replica's session may still read from the mirror.
func (r *replica) needs() uint64 {
	if r.stage < filling {
		return r.at
	}
	return r.durable
}

// Appended reports that the driver has written records up to end into the mirror. Admit must
// have made room for them.
func (c *Core) Appended(end uint64) {
	if c.phase != Open {
		return
	}
	c.tail = end
	c.pumpAll()
}

// Placed is [Core.Appended] for records that need not be sent yet. They leave with the next send
// to each replica, at the latest after the next call of Appended, which may repeat the tail.
func (c *Core) Placed(end uint64) {
	if c.phase == Open {
		c.tail = end
	}
}

func (c *Core) pumpAll() {
	for i := range c.replicas {
		c.pump(&c.replicas[i])
	}
}

// pump sends a replica what it lacks, up to two limits: it gets nothing at or beyond T before
// it holds the seal, and nothing beyond its own persisted trim LSN plus the capacity, since
// that would overwrite records it still needs.
func (c *Core) pump(r *replica) {
	limit := c.tail
	switch {
	case r.stage == filling:
		limit = c.seal.T // rule: seal before append
	case r.stage != member, c.heldBack(r) > 0, c.gathers(r):
		return
	}
	limit = c.cutAt(r.sent, min(limit, r.trimmed+c.cfg.Capacity)) // rule: space per replica
	for r.sent < limit && len(r.pending) < c.cfg.Window {
		to := limit
		if to-r.sent > c.cfg.MaxBatch {
			to = c.cfg.Cut(r.sent, limit, c.cfg.MaxBatch)
		}
		if to <= r.sent {
			return
		}
		c.emit(Effect{Kind: Send, Peer: r.peer, From: r.sent, To: to})
		r.sent = to
		r.pending = append(r.pending, to)
	}
}

// gathers says whether records wait for the answer to a small send, and then leave together. A second
// small send would cost the daemon another sync.
func (c *Core) gathers(r *replica) bool {
	return len(r.pending) > 0 && !r.byCard && c.tail-r.durable < c.cfg.SmallSend
}

// cutAt lowers the limit of a send to a record boundary.
func (c *Core) cutAt(from, limit uint64) uint64 {
	if limit <= from || limit == c.tail || limit == c.seal.T {
		return limit
	}
	return c.cfg.Cut(from, limit, limit-from)
}

// Flushed reports that all below durable is persistent at the replica.
func (c *Core) Flushed(p Peer, durable uint64) {
	r := c.current(p)
	if r == nil || r.stage < filling || durable <= r.durable {
		return
	}
	if durable > r.sent {
		c.cut(r, errors.New("acknowledged bytes that it was never sent"))
		return
	}
	r.durable = durable
	done := 0
	for done < len(r.pending) && r.pending[done] <= durable {
		done++
	}
	r.pending = slices.Delete(r.pending, 0, done)
	c.pump(r)
	c.sealIn(r)
	c.trimReplica(r)
	c.advance()
}

// advance opens the log when an ack quorum of present replicas holds the seal. It raises the
// commit LSN to what an ack quorum has persisted, and takes the next step of a replacement.
func (c *Core) advance() {
	if quorum, ok := c.quorum(); ok {
		if c.phase == Aligning {
			c.phase, c.commit = Open, c.seal.T // rule: seal in before anything is committed
			c.emit(Effect{Kind: Opened, To: c.commit})
		}
		if c.phase == Open && quorum > c.commit {
			c.commit = quorum
			c.emit(Effect{Kind: Committed, To: c.commit})
			c.countCommit()
		}
	}
	c.advanceChange()
	c.reportRecovery()
}

// quorum returns the LSN up to which an ack quorum has persisted the log, and false if fewer
// replicas than that count. While a replacement is joint, both the old and the new replica set
// need an ack quorum.
func (c *Core) quorum() (uint64, bool) {
	lsn, ok := c.durableOf(c.inSet)
	if c.change == nil || c.change.stage == learning {
		return lsn, ok
	}
	next, nextOK := c.durableOf(c.inNewSet)
	return min(lsn, next), ok && nextOK // rule: a change needs both quorums
}

// durableOf returns the LSN up to which an ack quorum of the given members has persisted the
// log, and false if fewer replicas than that count.
func (c *Core) durableOf(member func(i int) bool) (uint64, bool) {
	var durable [format.MaxReplicas]uint64
	n := 0
	for i := range c.replicas {
		r := &c.replicas[i]
		if member(i) && r.sealed && r.State != Allocated && c.namesSet(r) { // rule: only sealed and present replicas count
			durable[n] = r.durable
			n++
		}
	}
	if n < c.cfg.AckQuorum {
		return 0, false
	}
	d := durable[:n]
	slices.Sort(d)
	return d[n-c.cfg.AckQuorum], true // rule: ack quorum
}
