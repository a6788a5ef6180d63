package replog

import (
	"time"

	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/replog/promise"
)

// promises is what a peer knows of the promises in its present session; see package promise. The writer's lock guards
// it.
//
// A session promises from its first Info on, so a writer that never reads delays no successor. After that, each
// acknowledgement renews the promise, and a guest that writes never has to ask.
type promises struct {
	offered time.Duration // the daemon's length
	begun   bool
	isOver  bool // they were returned, so a late answer counts for nothing
	held    promise.Held
	// One send at a time is timed: sent is before it, and to is its end, or 0.
	sent time.Time
	to   uint64
}

// answered takes the answer to an Info that was sent after a time.
func (p *promises) answered(asked time.Time) {
	p.begun = true
	p.renew(asked)
}

func (p *promises) renew(asked time.Time) {
	if !p.isOver && asked.After(p.held.Asked) {
		p.held = promise.Held{Asked: asked, Length: promise.Counted(p.offered)}
	}
}

func (p *promises) sending(s span) {
	if p.begun && p.to == 0 && s.to > s.from {
		p.sent, p.to = time.Now(), s.to
	}
}

func (p *promises) flushed(durable uint64) {
	if p.to != 0 && durable >= p.to {
		p.renew(p.sent)
		p.to = 0
	}
}

// forgetPromises ends those of a session.
func (p *peer) forgetPromises(session uint64) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.session == session {
		p.promises = promises{isOver: true}
		p.w.guard.lease.Store(nil)
	}
}

// lease is what a quorum's promises had left at a moment.
type lease struct {
	promise.Held
	renewal time.Duration // is left when the replicas should be asked
}

// checkLease reports whether no other writer can have opened the log, and whether the replicas should be asked.
func (w *Writer) checkLease() (holds, isDue bool) {
	if l := w.guard.lease.Load(); l != nil && l.Left(time.Now()) > l.renewal {
		return true, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.core.Phase() != core.Open {
		return false, true
	}
	held := make([]promise.Held, len(w.peers))
	for i, p := range w.peers {
		held[i] = p.promises.held
	}
	now := time.Now()
	left, renewal := promise.Left(held, now, w.core.Guarded)
	w.guard.lease.Store(&lease{promise.Held{Asked: now, Length: left}, renewal})
	return left > 0, left <= renewal
}

// holdsLease has the replicas asked before the lease ends, so that callers who come all the time never wait.
func (w *Writer) holdsLease() bool {
	holds, isDue := w.checkLease()
	if isDue {
		w.guard.wake.Notify()
	}
	return holds
}
