package sim

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/pmemtest"
)

// serve has a replica carry out a request. It then compares what the replica claims to hold
// with what would remain on its medium after a crash. That comparison takes time; if crashes is
// nil it is left out.
func (r *request) serve(s *pmemlog.Session, crashes func() []pmemlog.Medium) reply {
	a := r.carryOut(s)
	if a.err != nil {
		return a
	}
	slot := s.Replica().Info().Slot
	a.trim = slot.Trim.LSN
	own := sealOf(&slot, r.term)
	switch r.kind {
	case askFence:
		a.vouched = a.report.Last
	case askWrite:
		if end := r.from + uint64(len(r.data)); end > slot.Trim.LSN+slot.Capacity {
			a.broken = violated("I5", "replica %v, trimmed to LSN %d, took [%d, %d) into a ring of %d bytes", slot.Replica, slot.Trim.LSN, r.from, end, slot.Capacity)
		}
		return a
	case askFlush, askArrived:
		if own == nil {
			// Before the replica is sealed, a flush counts for nothing, and a seal of a failed
			// open may still be among the rewritten records.
			return a
		}
		a.vouched = format.Position{Epoch: r.term.Epoch, LSN: a.durable}
	case askSeal, askReseal:
		a.seal = own
		if r.kind == askSeal {
			a.vouched = r.seal.Hint
		}
	default:
		return a
	}
	if crashes != nil {
		a.broken = a.compare(crashes(), &slot)
	}
	return a
}

// crashes returns the two extremes of what a crash may leave: nothing that was not synced and,
// if network cards store into the medium, all of it.
func crashes(m *pmemtest.Medium) []pmemlog.Medium {
	left := []pmemlog.Medium{m.Clone().CrashClean()}
	if m.Kind() == pmemlog.KindPmem {
		left = append(left, m.Clone().CrashKeepingUnsynced())
	}
	return left
}

// sealOf returns the seal that a replica holds for a term, or nil.
func sealOf(slot *format.Slot, term format.Term) *format.Seal {
	for i := range slot.Seals {
		if slot.Seals[i].Fence() == term {
			return &slot.Seals[i]
		}
	}
	return nil
}

func (r *request) carryOut(s *pmemlog.Session) (a reply) {
	switch r.kind {
	case askFence:
		a.report, a.err = s.Fence(r.term)
	case askLoad:
		if a.data = make([]byte, r.to-r.from); len(a.data) > 0 { // the real writer, too, reads no empty log
			a.err = s.Read(r.from, a.data)
		}
	case askReset:
		a.err = s.Reset(r.trim)
	case askAlign:
		a.err = s.Align(r.from)
	case askTrim:
		a.err = s.Trim(r.trim)
	case askWrite:
		a.err = s.Write(r.from, r.data)
	case askFlush:
		a.durable, a.err = s.Flush()
	case askArrived:
		a.durable, a.err = s.ArrivedNext(r.arrived)
	case askSeal:
		a.err = s.Seal(*r.seal)
	case askReseal:
		a.err = s.Reseal(r.setVersion, r.seal.Set)
	}
	return a
}

// compare checks I6: what a replica claims to hold, it also holds after any crash.
func (a *reply) compare(crashes []pmemlog.Medium, slot *format.Slot) *Violation {
	for _, left := range crashes {
		after, err := reported(left, slot.Replica, slot.Fenced)
		said := ""
		switch {
		case a.report.Capacity > 0 && (err != nil || a.report.Last.After(after.Last)):
			said = fmt.Sprintf("reported %v", a.report.Last)
		case err != nil || after.Tail < a.durable:
			said = fmt.Sprintf("acknowledged LSN %d", a.durable)
		case a.seal != nil && !slices.Contains(after.Seals, *a.seal):
			said = fmt.Sprintf("acknowledged the seal %+v", *a.seal)
		default:
			continue
		}
		return violated("I6", "replica %v %s, after a crash it would hold %v and the seals %+v (%v)", slot.Replica, said, after.Last, after.Seals, err)
	}
	return nil
}

func violated(invariant, detail string, args ...any) *Violation {
	return &Violation{Invariant: invariant, Detail: fmt.Sprintf(detail, args...)}
}

// reported returns what a replica reports when its daemon starts with what is left of its
// medium.
func reported(left pmemlog.Medium, id format.ID, term format.Term) (format.Report, error) {
	pool, err := openAside(left)
	if err != nil {
		return format.Report{}, err
	}
	r, err := pool.Replica(id)
	if err != nil {
		return format.Report{}, err
	}
	return r.Attach(false).Fence(term)
}
