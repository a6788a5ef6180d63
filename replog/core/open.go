package core

import (
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
)

// Reported takes a replica's answer to a fence: what it holds.
func (c *Core) Reported(p Peer, rep format.Report) {
	r := c.current(p)
	if r == nil || r.stage != fencing {
		return
	}
	if err := c.plausible(&rep); err != nil {
		c.cut(r, err)
		return
	}
	if s, ok := rep.NewestSeal(); ok && s.SetVersion > c.cfg.SetVersion { // rule: a newer set in a seal stops the writer
		c.stop(fmt.Errorf("%w: %s has version %d, the control plane granted %d", ErrSetBehind, c.Title(r.ID), s.SetVersion, c.cfg.SetVersion))
		return
	}
	r.stage, r.reason, r.report = reported, nil, rep
	switch c.phase {
	case Recovering:
		c.choose()
	case Aligning, Open:
		c.prepare(r)
	}
}

// plausible returns an error for a report that no correct replica sends. The check protects the
// mirror, which is addressed by the report's LSNs, and the replica's bytes, which are taken for
// the log's where the epoch pairs agree.
func (c *Core) plausible(rep *format.Report) error {
	if rep.Trim.LSN%format.Align != 0 || rep.Tail%format.Align != 0 ||
		rep.Tail < rep.Trim.LSN || rep.Tail-rep.Trim.LSN > c.cfg.Capacity {
		return fmt.Errorf("invalid report: a log from LSN %d to %d in a ring of %d bytes", rep.Trim.LSN, rep.Tail, c.cfg.Capacity)
	}
	var first uint64
	for _, p := range rep.Pairs {
		if p.First < first || p.First > rep.Tail {
			return fmt.Errorf("invalid report: epoch %d begins at LSN %d, the log ends at %d", p.Epoch, p.First, rep.Tail)
		}
		first = p.First
	}
	return nil
}

// choose picks the replica whose log the writer continues. It waits until enough replicas have
// answered to be sure that this log lacks no acknowledged record, or until an operator has
// accepted the loss.
func (c *Core) choose() {
	best := c.best()
	if best == nil {
		return
	}
	missing := c.unknown(best.report.Last) >= c.cfg.AckQuorum // rule: count unknown replicas
	if missing && !c.lossCovers(best) {
		return
	}
	trim := c.highestTrim()
	if trim.LSN > best.report.Tail {
		return // no replica that has answered holds what was committed below the trim LSN: wait for one that does
	}
	c.forced = missing
	c.chosen, c.phase, c.trim, c.tail = best.peer.Index, Loading, trim, best.report.Tail
	if c.cfg.Origin > 0 && c.tail == 0 { // rule: only an unused log moves to its origin
		c.trim, c.tail = format.TrimPoint{LSN: c.cfg.Origin}, c.cfg.Origin
	}
	c.emit(Effect{Kind: Load, Peer: best.peer, From: c.trim.LSN, To: c.tail, Trim: c.trim})
}

// best returns the replica with the highest last position among those that have answered.
func (c *Core) best() *replica {
	var best *replica
	for i := range c.replicas {
		r := &c.replicas[i]
		if !r.voter || r.stage != reported { // rule: a learner is not chosen
			continue
		}
		if best == nil || r.report.Last.After(best.report.Last) { // rule: choose the highest
			best = r
		}
	}
	return best
}

// unknown counts the replicas that may hold an acknowledged record which is missing from a log
// that ends at last. These are the replicas that have not answered, and those that have lost
// records beyond last. An acknowledged record was on an ack quorum of replicas; if it were
// missing, at least an ack quorum would be counted here.
//
// Allocated replicas count like present ones: etcd may have been rolled back to before the
// control plane recorded that a replica is present.
func (c *Core) unknown(last format.Position) int {
	n := 0
	for i := range c.replicas {
		r := &c.replicas[i]
		switch {
		case !r.voter:
		case r.stage != reported: // rule: a replica that has not answered is unknown
			n++
		case r.report.Suspect() && r.report.Evidence.After(last): // rule: damaged replicas are unknown
			n++
		}
	}
	return n
}

func (c *Core) highestTrim() format.TrimPoint {
	var t format.TrimPoint
	for i := range c.replicas {
		r := &c.replicas[i]
		if r.voter && r.stage == reported && r.report.Trim.LSN >= t.LSN {
			t = r.report.Trim
		}
	}
	return t
}

// Loaded reports that the chosen replica's log is in the mirror, and what the scan of it found,
// given that replica's seals.
func (c *Core) Loaded(p Peer, res format.ScanResult) {
	r := c.current(p)
	if r == nil || c.phase != Loading || c.chosen != p.Index {
		return
	}
	if res.Chain.LSN != c.tail {
		c.LoadFailed(p, fmt.Errorf("its log ends at LSN %d, but it had reported %d", res.Chain.LSN, c.tail))
		return
	}
	if c.better(r) {
		c.phase, c.chosen = Recovering, -1
		c.choose()
		return
	}
	c.seal = format.Seal{
		Epoch: c.cfg.Term.Epoch, Nonce: c.cfg.Term.Nonce,
		T: c.tail, Prev: res.Chain.CRC, SetVersion: c.cfg.SetVersion,
	}
	c.seals = format.AddSeal(matching(r.report.Seals, c.trim.LSN, res.Pairs), c.seal)
	c.pairs = append(append([]format.Pair(nil), res.Pairs...), format.Pair{Fence: c.cfg.Term, First: c.tail, Known: true})
	c.trims = append(c.trims[:0], c.trim)
	c.phase = Aligning
	c.giveUp(r)
	for i := range c.replicas {
		if r := &c.replicas[i]; r.stage == reported {
			c.prepare(r)
		}
	}
}

// LoadFailed reports that the chosen replica's records don't match its report. The core ends
// the session, so the replica will be fenced again.
func (c *Core) LoadFailed(p Peer, why error) {
	if r := c.current(p); r != nil && c.phase == Loading && c.chosen == p.Index {
		c.cut(r, why)
	}
}

// matching returns the seals that belong to the log: those that the scan confirmed, and those
// below the trim LSN.
func matching(seals []format.Seal, trim uint64, pairs []format.Pair) []format.Seal {
	var out []format.Seal
	for _, s := range seals {
		keep := s.T < trim
		for _, p := range pairs {
			keep = keep || (p.Known && p.First == s.T && p.Fence == s.Fence())
		}
		if keep {
			out = append(out, s)
		}
	}
	return out
}
