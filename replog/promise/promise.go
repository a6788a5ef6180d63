package promise

import (
	"slices"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
)

// Length is how long an agent's promise lasts.
const Length = time.Second

// Given are the promises of one replica.
type Given struct {
	length time.Duration
	all    []given
	// unknown is when the promises of the agent's former process end.
	unknown time.Time
}

type given struct {
	session any
	term    format.Term
	until   time.Time
}

// NewGiven returns the promises of a replica whose pool was opened at a time. wasFenced says that the replica has had a
// writer.
func NewGiven(length time.Duration, opened time.Time, wasFenced bool) *Given {
	g := &Given{length: length}
	if wasFenced { // rule: a restarted agent acts as if it had promised
		g.unknown = opened.Add(length)
	}
	return g
}

// Give records a promise to the writer in a session.
func (g *Given) Give(session any, term format.Term, now time.Time) {
	g.all = slices.DeleteFunc(g.all, func(p given) bool { return p.session == session || p.until.Before(now) })
	g.all = append(g.all, given{session, term, now.Add(g.length)})
}

// Return ends the promise in a session.
func (g *Given) Return(session any) {
	g.all = slices.DeleteFunc(g.all, func(p given) bool { return p.session == session })
}

// HoldsBack returns until when the answer to a term's fence must wait. The fence has the report.
//
// A writer that reconnects after the agent's restart need not wait if the replica has its seal: it has outlasted the
// promises to its predecessors before. Its fence alone proves nothing, since the agent may have held that back.
func (g *Given) HoldsBack(term format.Term, report *format.Report) (until time.Time) {
	isOwn := func(s format.Seal) bool { return s.Fence() == term }
	if !slices.ContainsFunc(report.Seals, isOwn) { // rule: only a seal ends the wait after a restart
		until = g.unknown
	}
	for _, p := range g.all {
		if p.term != term && p.until.After(until) { // rule: a fence waits for promises
			until = p.until
		}
	}
	return until
}

// Counted returns how much of a promise its writer counts. Linux lets a time daemon change the rate of its clocks by a
// tenth, and chrony uses a twelfth. With a slow writer and a fast agent, 0.9/1.1 of the promise are safe.
func Counted(length time.Duration) time.Duration { return length - length/5 }

// Held is a promise as its writer knows it. The zero value has run out.
type Held struct {
	// Asked is when the writer sent the request, or any earlier time.
	Asked  time.Time
	Length time.Duration
}

// Left returns for how long the promise still counts.
func (h Held) Left(now time.Time) time.Duration {
	if h.Length <= 0 {
		return 0
	}
	// The monotonic clock stands still while the machine sleeps, the time of day does not.
	age := max(now.Sub(h.Asked), now.Round(0).Sub(h.Asked.Round(0)).Abs())
	return max(0, h.Length-age)
}

// Left returns for how long a quorum's promises still count, and which part of that is left when they should be
// renewed. held has the promises by the index of the replica, and isQuorum is the Guarded of the writer's core.
func Left(held []Held, now time.Time, isQuorum func(func(index int) bool) bool) (left, renewal time.Duration) {
	for _, candidate := range held {
		least := candidate.Left(now)
		lasts := func(i int) bool { return i < len(held) && held[i].Left(now) >= least }
		if least > left && isQuorum(lasts) { // rule: promises count by quorum
			left, renewal = least, candidate.Length/2
		}
	}
	return left, renewal
}
