package sim

import (
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

// driver drives a writer's core in both simulations. It keeps the mirror, turns effects into
// requests, and answers into events. The simulation transports them.
type driver struct {
	term    format.Term
	core    *core.Core
	mirror  format.Ring
	chain   format.Chain
	reports []format.Report // the last one of each replica, indexed as in the core
	opened  bool
	told    uint64  // the caller knows that all below this LSN is committed
	acks    int     // records acknowledged
	claims  []claim // to be checked by the model
	effects []core.Effect
}

// carrier carries out a driver's requests in a simulation.
type carrier interface {
	// ask sends a request over a session, if it is the current one. Requests of one session are
	// carried out in order.
	ask(p core.Peer, r *request)
	// cut ends a session and begins the next one.
	cut(p core.Peer)
	// other carries out an effect that is not a request to a replica.
	other(e *core.Effect)
}

// claim is what a writer says about the log, for the model to check.
type claim struct {
	kind    claimKind
	term    format.Term
	log     []mark
	trim, t uint64
	holed   bool // a record does not follow the one before it
}

type claimKind uint8

const (
	claimAnswered claimKind = iota + 1
	claimOpened
	claimAcknowledged
)

func newDriver(cfg core.Config) driver {
	d := driver{term: cfg.Term, mirror: make(format.Ring, cfg.Capacity), reports: make([]format.Report, len(cfg.Replicas))}
	cfg.Cut = d.mirror.Cut
	c, err := core.New(cfg)
	if err != nil {
		panic(fmt.Sprintf("sim: %v", err))
	}
	d.core = c
	return d
}

// dispatch starts the core's effects.
func (d *driver) dispatch(by carrier) {
	for {
		effects := d.core.Effects(d.effects[:0])
		d.effects = nil // the effects are in use while they are carried out
		for i := range effects {
			d.carryOut(&effects[i], by)
		}
		d.effects = effects[:0]
		if len(effects) == 0 {
			return
		}
	}
}

func (d *driver) carryOut(e *core.Effect, by carrier) {
	r := request{term: d.term, from: e.From, to: e.To, trim: e.Trim, seal: e.Seal, setVersion: e.SetVersion}
	switch e.Kind {
	case core.Fence:
		r.kind = askFence
	case core.Load:
		r.kind = askLoad
	case core.Reset:
		r.kind = askReset
	case core.Align:
		r.kind = askAlign
	case core.Trim:
		r.kind = askTrim
	case core.Seal:
		r.kind = askSeal
	case core.Reseal:
		r.kind = askReseal
	case core.Send: // the flush is a separate request: a crash may come between the two
		r.kind = askWrite
		for _, s := range d.mirror.Segments(nil, e.From, e.To) {
			r.data = append(r.data, s...)
		}
		by.ask(e.Peer, &r)
		by.ask(e.Peer, &request{kind: askFlush, term: d.term})
		return
	case core.Cut:
		by.cut(e.Peer)
		return
	default:
		d.tell(e)
		by.other(e)
		return
	}
	by.ask(e.Peer, &r)
}

// tell records what the writer's caller learns.
func (d *driver) tell(e *core.Effect) {
	switch e.Kind {
	case core.Opened:
		trim := d.core.TrimPoint().LSN
		d.opened, d.told = true, e.To
		d.claims = append(d.claims, claim{
			kind: claimOpened, term: d.term, log: marksOf(d.mirror, trim, e.To), trim: trim, t: e.To, holed: holed(d.mirror, trim, e.To),
		})
	case core.Committed:
		log := marksOf(d.mirror, d.told, e.To)
		d.told = e.To
		d.acks += len(log)
		d.claims = append(d.claims, claim{kind: claimAcknowledged, term: d.term, log: log})
	}
}

// answered returns the core's event for an answer.
func (d *driver) answered(p core.Peer, r *request, a *reply) func(c *core.Core) {
	switch r.kind {
	case askFence:
		return func(c *core.Core) {
			for len(d.reports) <= p.Index {
				d.reports = append(d.reports, format.Report{})
			}
			d.reports[p.Index] = a.report
			c.Reported(p, a.report)
		}
	case askLoad:
		return func(*core.Core) { d.loaded(p, r, a) }
	case askReset, askAlign:
		return func(c *core.Core) { c.Prepared(p) }
	case askTrim:
		return func(c *core.Core) { c.Trimmed(p, r.trim.LSN) }
	case askFlush, askArrived:
		return func(c *core.Core) { c.Flushed(p, a.durable) }
	case askSeal:
		return func(c *core.Core) { c.Sealed(p) }
	case askReseal:
		return func(c *core.Core) { c.Resealed(p, r.setVersion) }
	}
	return func(*core.Core) {} // the core does not wait for the answer to a write
}

func (d *driver) loaded(p core.Peer, r *request, a *reply) {
	for lsn := r.from; lsn < r.to; {
		n := min(r.to-lsn, d.mirror.ToEnd(lsn))
		copy(d.mirror.At(lsn, int(n)), a.data[lsn-r.from:])
		lsn += n
	}
	if r.to-r.from < d.mirror.Capacity() {
		clear(d.mirror.At(r.to, format.Align)) // an earlier load may have left a record here that is not this log's
	}
	res, err := format.Scan(d.mirror, format.ScanInput{Trim: r.trim, Seals: d.reports[p.Index].Seals}, nil)
	if err != nil {
		panic(fmt.Sprintf("sim: %v", err))
	}
	d.chain = res.Chain
	d.chain.Epoch = d.term.Epoch
	d.core.Loaded(p, res)
	if phase := d.core.Phase(); (phase == core.Aligning || phase == core.Open) && !d.core.Forced() { // an accepted loss does not count as enough answers
		d.claims = append(d.claims, claim{kind: claimAnswered, term: d.term, log: marksOf(d.mirror, r.from, r.to), trim: r.from, t: r.to})
	}
}

// append writes a record to the mirror, which must have room for it.
func (d *driver) append(payload []byte) (format.Header, func(c *core.Core)) {
	h := d.mirror.Append(&d.chain, d.core.Commit(), format.Record{Payload: payload})
	return h, func(c *core.Core) { c.Appended(h.End()) }
}

// holed says whether a record in [from, to) does not follow the one before it.
func holed(r format.Ring, from, to uint64) bool {
	var crc uint32
	for lsn := from; lsn < to; {
		h, err := format.DecodeHeader(r.At(lsn, format.HeaderSize))
		if err != nil || lsn > from && h.Prev != crc {
			return true
		}
		lsn, crc = h.End(), h.CRC
	}
	return false
}
