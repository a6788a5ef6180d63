package replog

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/test/await"
)

// handClock is a clock that the test moves.
type handClock struct {
	set atomic.Bool
	do  func()
}

func (c *handClock) Reset(time.Duration) bool { return c.set.Swap(true) }
func (c *handClock) Stop() bool               { return c.set.Swap(false) }

func (c *handClock) tick() {
	if c.set.Swap(false) {
		c.do()
	}
}

// afterTrial returns a writer whose replica 2 was too late for all commits of a trial, and has caught up. One more record has followed.
func afterTrial(t *testing.T, change ...func(*Options)) (*cluster, *Writer, *handClock) {
	t.Helper()
	c, clock := newCluster(t, setup{proxied: true}), &handClock{}
	w := c.open(OpenRequest{}, append(change, func(o *Options) {
		o.lone = time.Hour
		o.catchUp, o.clock = time.Minute, func(do func()) wait.Clock { clock.do = do; return clock }
	})...)
	settle(t, w)
	c.proxies[2].Hold(true)
	appendRecords(t, w, 0, deferAfter-1)
	c.proxies[2].Hold(false)
	awaitLevel(t, w)
	appendRecords(t, w, deferAfter-1, deferAfter)
	awaitLevel(t, w)
	if clock.set.Load() != isDeferring(w) {
		t.Fatalf("the timer runs: %v", clock.set.Load())
	}
	appendRecords(t, w, deferAfter, deferAfter+1)
	return c, w, clock
}

func isDeferring(w *Writer) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.core.Deferring()
}

// awaitLevel waits until all replicas have all records. Unlike Settle, it sends nothing.
func awaitLevel(t *testing.T, w *Writer) {
	t.Helper()
	await.Until(t, "all replicas have all records", func() bool {
		lacking, _ := w.Lacking(w.Commit())
		return len(lacking) == 0
	})
}

func TestLoneAppendsStartNoTimer(t *testing.T) {
	t.Parallel()
	c, clock := newCluster(t, setup{}), &handClock{}
	w := c.open(OpenRequest{}, func(o *Options) {
		o.lone, o.clock = time.Nanosecond, func(func()) wait.Clock { return clock }
	})
	settle(t, w)
	appendRecords(t, w, 0, 3*deferAfter)
	if clock.set.Load() {
		t.Error("the timer runs")
	}
}

func TestDeferralEnds(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*Writer, *handClock) error{
		"a pause": func(_ *Writer, clock *handClock) error { clock.tick(); clock.tick(); return nil },
		"SendAll": func(w *Writer, _ *handClock) error { w.SendAll(); return nil },
		"Settle":  func(w *Writer, _ *handClock) error { return w.Settle(testContext(t)) },
		"Trim":    func(w *Writer, _ *handClock) error { return w.Trim(w.Commit()) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, w, clock := afterTrial(t)
			if s := w.Status()[2]; s.Deferred == 0 || s.Deferred != s.Lag {
				t.Fatalf("replica 2 is not deferred: %+v", s)
			}
			if err := end(w, clock); err != nil {
				t.Fatal(err)
			}
			awaitLevel(t, w)
			if clock.tick(); clock.set.Load() {
				t.Error("the timer of an idle writer runs")
			}
		})
	}
}

func TestCloseLeavesNoDeferredReplicaBehind(t *testing.T) {
	t.Parallel()
	c, w, _ := afterTrial(t)
	if err := w.Close(); err != nil || len(c.copies) != 3 {
		t.Errorf("closed with copies %v: %v", c.copies, err)
	}
}

func TestCloseGivesUpOnAStalledReplica(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{proxied: true})
	w := c.open(OpenRequest{})
	settle(t, w)
	c.proxies[2].Hold(true)
	appendRecords(t, w, 0, 3)
	if err := w.Close(); err != nil || len(c.copies) != 2 {
		t.Errorf("closed with copies %v: %v", c.copies, err)
	}
}

// With the real clock, appends go on whichever replica stalls, and an idle writer has all records on all replicas and no timer.
func TestReplicasStallInTurn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{proxied: true, capacity: 1 << 20})
	w := c.open(OpenRequest{})
	settle(t, w)
	const each = 5 * deferAfter
	for i := range 9 {
		c.proxies[i%3].Hold(true)
		appendRecords(t, w, i*each, (i+1)*each)
		c.proxies[i%3].Hold(false)
	}
	awaitLevel(t, w)
	await.Until(t, "the timer rests", func() bool { return !w.ticks.Running() })
}

// byCard is a session that claims to go by RDMA.
type byCard struct{ rdmaio.Session }

func (byCard) Route() rdmaio.Route { return rdmaio.Route{Transport: "verbs", Card: "card0"} }

func TestNoDeferral(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Options){
		"by the option": func(o *Options) { o.NoDeferral = true },
		"with RDMA": func(o *Options) {
			dial := o.Dial
			o.Dial = func(ctx context.Context, address string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
				s, welcome, err := dial(ctx, address, h, ev)
				return byCard{s}, welcome, err
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if _, w, _ := afterTrial(t, change); isDeferring(w) {
				t.Errorf("a replica is deferred: %+v", w.Status())
			}
		})
	}
}

// What the writer holds back is no reason to replace a replica, however low Options.ReplaceLag is.
func TestDeferredReplicaIsHealthy(t *testing.T) {
	t.Parallel()
	status := []core.ReplicaStatus{
		{Replica: core.Replica{ID: format.ID{1}}, Counts: true, Lag: 4096, Deferred: 4096},
		{Replica: core.Replica{ID: format.ID{2}}, Counts: true, Lag: 4096},
	}
	var h health
	if worst, _ := h.update(status, 1024); worst != &status[1] || len(h.since) != 1 {
		t.Errorf("the worst replica is %+v, and %d are failing", worst, len(h.since))
	}
}
