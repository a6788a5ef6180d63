package replog

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/core"
)

// carryOut carries out an effect of the core on a session and reports the answer to the core.
// An error ends the session.
func (p *peer) carryOut(ctx context.Context, conn rdmaio.Session, e core.Effect) error {
	switch e.Kind {
	case core.Fence:
		rep, err := conn.Fence(ctx)
		if err != nil {
			p.noteMissingRDMA(err)
			p.noteNoRoom(err)
			return err
		}
		if rep.Capacity != p.w.grant.Capacity {
			return fmt.Errorf("%w: the replica's capacity is %d bytes, the log's %d", rdmaio.ErrRange, rep.Capacity, p.w.grant.Capacity)
		}
		p.report = rep
		p.noteRoute(conn)
		p.w.event(func(c *core.Core) {
			if p.route.Card != "" {
				c.ByCard(e.Peer)
			}
			c.Reported(e.Peer, rep)
		})
		return nil
	case core.Load:
		return p.load(ctx, conn, e)
	case core.Reset:
		return p.then(conn.Reset(ctx, e.Trim), func(c *core.Core) { c.Prepared(e.Peer) })
	case core.Align:
		return p.then(conn.Align(ctx, e.From), func(c *core.Core) { c.Prepared(e.Peer) })
	case core.Trim:
		return p.then(conn.Trim(ctx, e.Trim), func(c *core.Core) { c.Trimmed(e.Peer, e.Trim.LSN) })
	case core.Seal:
		return p.then(conn.Seal(ctx, *e.Seal), func(c *core.Core) { c.Sealed(e.Peer) })
	case core.Reseal:
		return p.then(conn.Reseal(ctx, e.SetVersion, e.Seal.Set), func(c *core.Core) { c.Resealed(e.Peer, e.SetVersion) })
	default:
		return fmt.Errorf("replog: bug: effect %d is not for a session", e.Kind)
	}
}

func (p *peer) then(err error, f func(c *core.Core)) error {
	if err == nil {
		p.w.event(f)
	}
	return err
}

// load reads the chosen replica's log into the mirror and scans it there. Nothing else uses the
// mirror before the core gets the Loaded event.
func (p *peer) load(ctx context.Context, conn rdmaio.Session, e core.Effect) error {
	if err := p.w.mayLoad(e.To - e.From); err != nil {
		return err
	}
	m := p.w.mirror
	for from := e.From; from < e.To; {
		n := min(e.To-from, m.ToEnd(from))
		if err := conn.Read(ctx, from, m.At(from, int(n))); err != nil {
			return fmt.Errorf("load LSN %d to %d: %w", from, from+n, err)
		}
		from += n
	}
	if e.To-e.From < uint64(len(m)) {
		clear(m.At(e.To, format.Align)) // an earlier load may have left a record here that is not this log's
	}
	// The rest of the mirror has no records, and reading a large one takes most of a second.
	res, err := format.Scan(m, format.ScanInput{Trim: e.Trim, Seals: p.report.Seals, SkipBeyond: true}, nil)
	if err != nil {
		return err
	}
	p.w.event(func(c *core.Core) {
		p.w.chain = res.Chain
		p.w.chain.Epoch = p.w.grant.Term.Epoch
		c.Loaded(e.Peer, res)
	})
	return nil
}
