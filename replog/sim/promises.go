package sim

import (
	"time"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/replog/promise"
)

// In a world with leases, daemons promise, and writers may read at any moment at which a quorum's promises count, also
// right after a pause. No later writer may have opened the log by then (I7).

// promiseLength is short, so that most writers live to open the log.
const promiseLength = 60 * time.Millisecond

// promises is what a writer knows of a link's promises.
type promises struct {
	held     promise.Held
	returned bool
}

func (w *world) clock() time.Time { return time.Unix(0, 0).Add(w.now) }

// clock is the writer's, which is slow in every other epoch: by as much as if the agents' clocks were fast, too.
func (x *writer) clock() time.Time {
	return x.w.clock().Add(-time.Duration(x.term.Epoch%2) * x.w.now * 18 / 100)
}

// given returns a replica's promises. They are lost with the daemon's process.
func (n *node) given(r *pmemlog.Replica) *promise.Given {
	if n.promised[r.ID()] == nil {
		n.promised[r.ID()] = promise.NewGiven(promiseLength, n.started, r.Info().Slot.Fenced.Epoch > 0)
	}
	return n.promised[r.ID()]
}

// give is the daemon's side of a request whose answer is a promise.
func (l *link) give() {
	if l.w.cfg.leases {
		l.n.given(l.session.Replica()).Give(l, l.x.term, l.w.clock())
	}
}

// hold is the writer's side of that answer.
func (l *link) hold(asked time.Time) {
	if !l.w.cfg.leases || l.promises.returned {
		return
	}
	l.promises.held = promise.Held{Asked: asked, Length: promise.Counted(promiseLength)} // rule: from the request on
	l.w.checkLeases()
}

// holdBack delays the answer to a fence, and reports whether it does.
func (l *link) holdBack(report *format.Report, answer func()) bool {
	if !l.w.cfg.leases || report.Capacity == 0 {
		return false
	}
	left := l.n.given(l.session.Replica()).HoldsBack(l.x.term, report).Sub(l.w.clock())
	if left <= 0 {
		return false
	}
	l.w.stats.HeldBack++
	l.w.after(min(left, time.Millisecond), answer) // a promise may be returned
	return true
}

// returnPromises is the end of a session at a writer that lives. The message may be lost.
func (l *link) returnPromises() {
	if !l.w.cfg.leases || l.session == nil {
		return
	}
	l.promises = promises{returned: true} // rule: a writer forgets what it returns
	if l.w.faults && l.w.chance(0.3) {    // before its core hears of the session's end
		l.x.sleep(l.w.between(0, promiseLength))
	}
	if l.w.chance(0.7) {
		l.tcp.there = max(l.tcp.there, l.w.now+l.delay())
		l.w.after(l.tcp.there-l.w.now, func() {
			if l.n.up() && l.n.boot == l.boot {
				l.n.given(l.session.Replica()).Return(l)
			}
		})
	}
}

// planPromises starts successors of writers that hold promises.
func (w *world) planPromises() {
	w.repeat(20*time.Millisecond, 400*time.Millisecond, func() {
		x := w.pickWriter()
		if x == nil || !x.opened {
			return
		}
		switch {
		case w.chance(0.3):
			x.keepOnePromise()
		case w.chance(0.4): // it gets the answers that are under way when its successor has opened the log
			x.sleep(3 * promiseLength)
		default:
			x.sleepThroughRestarts()
		}
		w.newWriter()
	})
}

// sleepThroughRestarts suspends the writer while all daemons restart.
func (x *writer) sleepThroughRestarts() {
	x.sleep(promiseLength)
	for _, n := range x.w.nodes {
		n.crash()
		x.w.after(x.w.between(0, time.Millisecond), n.start)
	}
}

// keepOnePromise has the writer return all promises but one, whose daemon no successor can ask.
func (x *writer) keepOnePromise() {
	kept := x.seats[x.w.rng.IntN(len(x.seats))]
	for _, s := range x.seats {
		if s != kept && s.link != nil && s.link.open {
			s.link.returnPromises()
			s.link.broke()
		}
	}

	x.sleep(promiseLength)
	n := x.w.nodes[kept.node]
	n.crash()
	x.w.after(promiseLength, n.start)
}

// checkLeases checks I7. A writer that has stopped reads nothing.
func (w *world) checkLeases() {
	if !w.cfg.leases {
		return
	}
	var newest uint64
	for term := range w.model.open {
		newest = max(newest, term.Epoch)
	}
	for _, x := range w.writers {
		if x.dead || x.core.Phase() != core.Open {
			continue
		}
		held := make([]promise.Held, len(x.seats))
		for i, s := range x.seats {
			if s.link != nil {
				held[i] = s.link.promises.held
			}
		}
		left, _ := promise.Left(held, x.clock(), x.core.Guarded)
		if left > 0 {
			w.stats.Leases++
		}
		if left > 0 && x.term.Epoch < newest {
			w.fail("I7", "epoch %d may read for %v, and epoch %d has opened the log", x.term.Epoch, left, newest)
		}
	}
}
