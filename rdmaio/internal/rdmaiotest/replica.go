package rdmaiotest

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// Replica is a host with one replica in memory. It admits every client, refuses what a daemon
// refuses, ends sessions like a daemon, and records the requests.
type Replica struct {
	// To be set before the first session.
	Slow  bool // flushing takes time
	Quiet bool // a session that a fence has ended learns it from its next request, not at once

	tb   testing.TB
	ring format.Ring

	mu       sync.Mutex
	slot     format.Slot
	chain    format.Chain // the tail
	durable  uint64
	sessions map[*target]bool // true for the session that fenced last
	greeted  rdmaio.Hello
	calls    []Call
	report   format.Report // the newest
	arrived  uint64        // bytes written by a card
	closed   int
	faults   map[string]error
	gates    map[string]*gate
	changed  chan struct{} // closed at the next change
}

// Call is a request that the replica has received.
type Call struct {
	What    string // method and arguments
	Durable uint64 // the durable LSN at that time
}

// NewReplica returns an empty replica.
func NewReplica(tb testing.TB, capacity uint64) *Replica {
	tb.Helper()
	return &Replica{
		tb: tb, ring: memory(tb, capacity).Bytes(),
		slot:     format.Slot{Generation: 1, Capacity: capacity},
		sessions: map[*target]bool{}, faults: map[string]error{}, gates: map[string]*gate{},
		changed: make(chan struct{}),
	}
}

// Hello implements [rdmaio.Host].
func (r *Replica) Hello(_ context.Context, h rdmaio.Hello) (rdmaio.Target, rdmaio.Welcome, error) {
	fault := r.enter("Hello")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.greeted = h
	if fault != nil {
		return nil, rdmaio.Welcome{}, fault
	}
	t := &target{Replica: r, hello: h}
	r.sessions[t] = false
	return t, rdmaio.Welcome{Daemon: "d1", Pool: format.ID{7}, Media: "volatile", FlushMode: "ack", Created: h.Create}, nil
}

// Fail makes a method of rdmaio.Target, or Hello, return err from now on; nil ends that. The
// faults of Write and Flush also apply to bytes that a card has written.
func (r *Replica) Fail(method string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults[method] = err
}

// gate blocks the calls of a method.
type gate struct {
	entered chan struct{}
	open    chan struct{}
}

// Block blocks all calls of a method, named as for Fail, until release is called or the test
// ends. entered gets an event for each call.
func (r *Replica) Block(method string) (entered <-chan struct{}, release func()) {
	g := &gate{entered: make(chan struct{}, 1<<16), open: make(chan struct{})}
	release = sync.OnceFunc(func() { close(g.open) })
	r.tb.Cleanup(release)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gates[method] = g
	return g.entered, release
}

// enter begins each method. It returns the error set by Fail.
func (r *Replica) enter(method string) error {
	r.mu.Lock()
	g := r.gates[method]
	r.mu.Unlock()
	if g != nil {
		g.entered <- struct{}{}
		<-g.open
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.faults[method]
}

// Greeted returns the newest Hello.
func (r *Replica) Greeted() rdmaio.Hello {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.greeted
}

// Calls returns the requests, without Write and Flush.
func (r *Replica) Calls() []Call {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.calls)
}

// durableAt returns the durable LSN at the last call of a method.
func (r *Replica) durableAt(method string) uint64 {
	for _, c := range slices.Backward(r.Calls()) {
		if what, _, _ := strings.Cut(c.What, " "); what == method {
			return c.Durable
		}
	}
	r.tb.Errorf("the replica was never asked for %s", method)
	return 0
}

// writtenByCard returns how many bytes of the log a card has written.
func (r *Replica) writtenByCard() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.arrived
}

// answers returns what Info would return now, and what Fence returned last.
func (r *Replica) answers() (rdmaio.Info, format.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.info(), r.report
}

// Ring returns a copy of the ring.
func (r *Replica) Ring() format.Ring {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ring)
}

// Tail returns the LSN of the next write.
func (r *Replica) Tail() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.chain.LSN
}

// Holds fails the test unless the replica's log ends at tail and has the same bytes as ring.
func (r *Replica) Holds(ring format.Ring, tail uint64) {
	r.tb.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	from := r.slot.Trim.LSN
	if r.chain.LSN != tail {
		r.tb.Errorf("the replica's log is [%d, %d), must end at %d", from, r.chain.LSN, tail)
		return
	}
	want := ring.Segments(nil, from, tail)
	for i, got := range r.ring.Segments(nil, from, tail) {
		if !bytes.Equal(got, want[i]) {
			r.tb.Errorf("the replica's log [%d, %d) has other bytes than were posted", from, tail)
			return
		}
	}
}

// AwaitTail waits until the log reaches lsn.
func (r *Replica) AwaitTail(lsn uint64) {
	r.tb.Helper()
	r.await("the log grows", func() bool { return r.chain.LSN >= lsn })
}

// Closed returns how many sessions have been closed.
func (r *Replica) Closed() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.closed
}

// AwaitClosed waits until n sessions have been closed.
func (r *Replica) AwaitClosed(n int) {
	r.tb.Helper()
	r.await("the target is closed", func() bool { return r.closed >= n })
}

// await waits until ok returns true. ok is called with the lock held.
func (r *Replica) await(what string, ok func() bool) {
	r.tb.Helper()
	late := time.After(patience)
	for {
		r.mu.Lock()
		done, changed := ok(), r.changed
		r.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-late:
			r.tb.Fatalf("waited in vain: %s", what)
		}
	}
}

// change wakes the goroutines in await. The lock is held.
func (r *Replica) change() {
	close(r.changed)
	r.changed = make(chan struct{})
}
