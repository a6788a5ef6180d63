package agent

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/test/await"
)

// served is a session with a replica of an agent's pool, in a term of its own.
func served(t *testing.T, a *Agent, h *hosted, epoch uint64) *target {
	t.Helper()
	s := &target{a: a, hosted: h, term: format.Term{Epoch: epoch, Nonce: 1}}
	h.admit(s, false)
	if _, err := s.Fence(); err != nil {
		t.Fatal(err)
	}
	return s
}

func newServed(t *testing.T, a *Agent) *hosted {
	t.Helper()
	r, err := a.pool.Create(pmemlog.Spec{Cluster: newID(), Log: newID(), Replica: newID(), Capacity: 4096})
	if err != nil {
		t.Fatal(err)
	}
	h := newHosted(a, r)
	t.Cleanup(h.hint.Stop)
	return h
}

// idleInMemory is an agent that has not been run, and whose pool lends its rings.
func idleInMemory(t *testing.T, o Options) *Agent {
	t.Helper()
	o.ID, o.Media, o.PoolSize, o.Endpoints = "d1", MediaVolatile, poolSize, []string{"http://127.0.0.1:1"}
	a, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	})
	return a
}

// What arrives in a lent ring is acknowledged, counted and hinted like an append, until
// the next writer has fenced the replica.
func TestRecordsThatArriveInALentRing(t *testing.T) {
	t.Parallel()
	a := idleInMemory(t, Options{Logger: testLogger(t)})
	h := newServed(t, a)
	s, revoked := served(t, a, h, 2), 0
	ring, err := s.Lend(func() error { revoked++; return nil })
	if err != nil || len(ring) != 4096 {
		t.Fatalf("%d bytes are lent, %v", len(ring), err)
	}
	own := format.Seal{Epoch: 2, Nonce: 1}
	if err := s.Seal(rdmaio.SealIn{Seals: []format.Seal{own}}); err != nil {
		t.Fatal(err)
	}
	chain := format.Chain{Epoch: 2}
	format.Ring(ring).Append(&chain, 0, format.Record{Payload: []byte("one")})
	if durable, err := s.Arrived(chain.LSN); err != nil || durable != chain.LSN {
		t.Fatalf("durable is %d, %v; %d bytes have arrived", durable, err, chain.LSN)
	}
	if written, flushes := a.metrics.written.Load(), a.metrics.flushes.Load(); written != chain.LSN || flushes != 1 {
		t.Errorf("counted are %d bytes and %d flushes", written, flushes)
	}
	want := format.Position{Epoch: 2, LSN: chain.LSN}
	await.Until(t, "the hint is persisted", func() bool { return h.replica.Info().Slot.Hint == want })
	if _, err := s.Arrived(8192); !errors.Is(err, rdmaio.ErrRange) {
		t.Errorf("a claim of more than the ring holds: %v", err)
	}
	served(t, a, h, 3)
	if _, err := s.Arrived(0); revoked != 1 || !errors.Is(err, rdmaio.ErrSessionEnded) {
		t.Errorf("after the next fence: %v, taken back %d times", err, revoked)
	}
}

// A pool of files has no lanes, and says so in a way that has the session go on without.
func TestFilePoolLendsNoRing(t *testing.T) {
	t.Parallel()
	a := idle(t)
	_, err := served(t, a, newServed(t, a), 2).Lend(func() error { return nil })
	if !errors.Is(err, rdmaio.ErrLane) {
		t.Errorf("got %v, want ErrLane", err)
	}
}

// A pool that fails takes back all that it has lent, and the writers are told why at
// once: no answer will come by their lanes.
func TestWritersByLaneHearThatThePoolHasFailed(t *testing.T) {
	t.Parallel()
	m := &brittle{}
	a := idleInMemory(t, Options{Logger: testLogger(t), wrap: func(under pmemlog.Medium) pmemlog.Medium {
		m.Medium = under
		return m
	}})
	var told [2]error
	var sessions [2]*target
	for i := range sessions {
		sessions[i] = served(t, a, newServed(t, a), 2)
		sessions[i].OnEnd(func(err error) { told[i] = err })
		if _, err := sessions[i].Lend(func() error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	m.sync = errors.New("broken")
	if _, err := sessions[0].Arrived(0); !errors.Is(err, rdmaio.ErrMedium) {
		t.Errorf("what arrives in a pool that fails: %v", err)
	}
	for i, err := range told {
		if !errors.Is(err, rdmaio.ErrMedium) {
			t.Errorf("writer %d is told %v", i, err)
		}
	}
}

// The writer that is refused can do nothing about a card that does not stop, so the
// agent's own log tells it, too.
func TestCardThatDoesNotStopIsLogged(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	a := idleInMemory(t, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	h := newServed(t, a)
	stuck := errors.New("the card does not answer")
	if _, err := served(t, a, h, 2).Lend(func() error { return stuck }); err != nil {
		t.Fatal(err)
	}
	next := &target{a: a, hosted: h, term: format.Term{Epoch: 3}}
	h.admit(next, false)
	if _, err := next.Fence(); !errors.Is(err, rdmaio.ErrMedium) || !strings.Contains(err.Error(), stuck.Error()) {
		t.Errorf("the writer is told %v", err)
	}
	if !strings.Contains(log.String(), "restart this process") {
		t.Errorf("the log does not say what to do:\n%s", log.String())
	}
	stuck = nil
	if _, err := next.Fence(); err != nil {
		t.Error(err)
	}
}
