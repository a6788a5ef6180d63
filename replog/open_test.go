package replog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/test/await"
)

// openInVain returns the error of an open whose deadline passes once the open is stuck.
func (c *cluster) openInVain(control Control, o Options, stuck func() bool) error {
	c.t.Helper()
	ctx, cancel := context.WithCancelCause(testContext(c.t))
	defer cancel(nil)
	ended := make(chan error, 1)
	go func() {
		w, err := Open(ctx, control, OpenRequest{Log: "vm-1"}, o)
		if err == nil {
			_ = w.Close() // the caller reports that it was opened
		}
		ended <- err
	}()
	await.Until(c.t, "the open is stuck", func() bool { return stuck() || len(ended) > 0 })
	if len(ended) == 0 {
		c.awaitRenewals(4) // the writer acts on what it has heard
	}
	cancel(context.DeadlineExceeded)
	return <-ended
}

// fenceSeen is a session that notes when its replica has answered a fence.
type fenceSeen struct {
	rdmaio.Session
	answered *atomic.Bool
}

func (s fenceSeen) Fence(ctx context.Context) (format.Report, error) {
	defer s.answered.Store(true)
	return s.Session.Fence(ctx)
}

// TestOpenSaysWhatItWaitsFor: the error names each replica and what is wrong with it.
func TestOpenSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	settle(t, w)
	appendRecords(t, w, 0, 3)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	c.daemons[1].stop()
	if err := c.daemons[2].pool.Delete(c.log.Replicas[2].ID); err != nil {
		t.Fatal(err)
	}
	var answered atomic.Bool
	var dials [3]atomic.Int32
	o := c.options()
	dial := o.Dial
	o.Dial = func(ctx context.Context, a string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
		dials[slices.IndexFunc(c.daemons, func(d *daemon) bool { return d.address() == a })].Add(1)
		return dial(ctx, a, h, ev)
	}
	c.wrapped(c.daemons[0].address(), func(s rdmaio.Session) rdmaio.Session { return fenceSeen{s, &answered} })(&o)
	err := c.openInVain(c, o, func() bool { return answered.Load() && dials[1].Load() > 1 && dials[2].Load() > 1 })
	if _, named := errors.AsType[*ReplicasError](err); !named || !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("open: %v", err)
	}
	for _, want := range []string{
		"vm-1", "2 of 3 replicas needed", c.log.Replicas[0].ID.String() + " on d0: answers, its log ends at 1/",
		c.log.Replicas[1].ID.String(), "refused", c.log.Replicas[2].ID.String(), "region can't be found",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is missing from: %v", want, err)
		}
	}
	// The lease was released, so the next open needs no takeover.
	c.daemons[1].start()
	wantRecords(t, c.open(OpenRequest{}), 0, 3)
}

func TestOpenFails(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	for name, o := range map[string]Options{
		"Window":   {Window: -1},
		"RetryMax": {RetryFirst: time.Second, RetryMax: time.Millisecond},
	} {
		if _, err := Open(testContext(t), c, OpenRequest{}, o); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	c.set(func(c *cluster) { c.down = true })
	if _, err := Open(testContext(t), c, OpenRequest{Log: "vm-1"}, c.options()); !errors.Is(err, errDown) || !strings.Contains(err.Error(), "open log vm-1") {
		t.Errorf("control plane down: %v", err)
	}
	c.set(func(c *cluster) { c.down, c.log.AckQuorum = false, 1 })
	if _, err := Open(testContext(t), c, OpenRequest{Log: "vm-1"}, c.options()); err == nil || !strings.Contains(err.Error(), "ack quorum 1 of 3") {
		t.Errorf("bad grant: %v", err)
	}
	if c.get(func(c *cluster) int { return map[bool]int{true: 1}[c.state.leased] }) == 1 {
		t.Error("the lease was kept")
	}
}

// TestRestoredControlPlane: after a restore the control plane grants epochs a second time.
func TestRestoredControlPlane(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	settle(t, w)
	appendRecords(t, w, 0, 5)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	c.snapshot() // of epoch 1
	for range 4 {
		w = c.open(OpenRequest{Takeover: true})
	}
	settle(t, w)
	appendRecords(t, w, 5, 10) // in epoch 5
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	c.restore()
	opens := c.get(func(c *cluster) int { return c.opens })
	w = c.open(OpenRequest{}) // is granted epoch 2, which the replicas refuse
	if got := w.Grant().Term.Epoch; got < 6 {
		t.Fatalf("opened in epoch %d", got)
	}
	if got := c.get(func(c *cluster) int { return c.opens }) - opens; got != 2 {
		t.Errorf("%d calls of Open", got)
	}
	wantRecords(t, w, 0, 10)
	appendRecords(t, w, 10, 12)

	// The epoch that the replicas have promised, with another nonce.
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	c.set(func(c *cluster) { c.state.term.Epoch-- })
	w = c.open(OpenRequest{})
	wantRecords(t, w, 0, 12)
}

// superseding is a control plane that grants the log to another writer at once after each open.
type superseding struct{ *cluster }

func (s superseding) Open(ctx context.Context, r OpenRequest) (Grant, error) {
	g, err := s.cluster.Open(ctx, r)
	s.set(func(c *cluster) { c.state.term.Epoch++; c.nonce++; c.state.term.Nonce = c.nonce })
	return g, err
}

// TestSupersededOpenerGivesUp: a writer that was superseded does not ask for a higher epoch.
func TestSupersededOpenerGivesUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	settle(t, w)
	appendRecords(t, w, 0, 3)
	w = c.open(OpenRequest{Takeover: true})
	c.set(func(c *cluster) { c.state.term.Epoch = 0 })
	opens := c.get(func(c *cluster) int { return c.opens })
	got, err := Open(testContext(t), superseding{c}, OpenRequest{Log: "vm-1", Takeover: true}, c.options())
	if !errors.Is(err, ErrFenced) || got != nil {
		t.Fatalf("%v, %v", got, err)
	}
	if got := c.get(func(c *cluster) int { return c.opens }) - opens; got != 1 {
		t.Fatalf("%d calls of Open", got)
	}
	_ = w
}

func TestPresentIsAskedUntilKnown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	c.lose = 3
	w := c.open(OpenRequest{})
	settle(t, w)
	if got := c.get(func(c *cluster) int { return c.made }); got < 4 {
		t.Fatalf("%d calls, three answers were lost", got)
	}
	for i, s := range c.view().Replicas {
		if s.State != core.Present {
			t.Errorf("replica %d is %v", i, s.State)
		}
	}
}

// TestNothingMoreToRecord: the call before may have recorded the replicas for which the
// goroutine was woken. It must keep running for the next ones.
func TestNothingMoreToRecord(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	c.daemons[2].stop()
	w := c.open(OpenRequest{})
	await.Until(t, "two replicas are recorded", func() bool {
		v := c.view()
		return v.Replicas[0].State == core.Present && v.Replicas[1].State == core.Present && len(w.record) == 0
	})
	w.record <- struct{}{}
	await.Until(t, "the recorder has woken", func() bool { return len(w.record) == 0 })
	c.daemons[2].start()
	settle(t, w)
}

// TestSupersededBeforePresent: a replica that is not recorded as present must not count.
func TestSupersededBeforePresent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	_, err := Open(testContext(t), superseding{c}, OpenRequest{Log: "vm-1"}, c.options())
	if !errors.Is(err, ErrFenced) {
		t.Fatal(err)
	}
}

// TestChosenDiesWhileLoaded: the log is opened from another replica.
func TestChosenDiesWhileLoaded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{proxied: true, capacity: 1 << 20})
	w := c.open(OpenRequest{})
	settle(t, w)
	var want [][]byte
	for i := range 12 {
		want = append(want, bytes.Repeat([]byte{byte(i)}, 50<<10))
		if _, err := w.Append(testContext(t), format.Record{Payload: want[i]}); err != nil {
			t.Fatal(err)
		}
	}
	settle(t, w)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	c.proxies[0].ToClient(faults(300<<10, nil)) // the first of equals is chosen
	w = c.open(OpenRequest{})
	i := 0
	_, err := w.Read(0, func(_ format.Header, p []byte) error {
		if !bytes.Equal(p, want[i]) {
			return fmt.Errorf("record %d is another", i)
		}
		i++
		return nil
	})
	if err != nil || i != len(want) {
		t.Fatalf("%d of %d records: %v", i, len(want), err)
	}
}

// refusing never records a replica as present.
type refusing struct {
	*cluster
	calls *atomic.Int32
}

func (r refusing) MakePresent(context.Context, Grant, []format.ID) error {
	r.calls.Add(1)
	return errors.New("no such log")
}

// TestOpenSaysWhyNothingIsPresent: the replicas work, but the control plane does not record
// them as present.
func TestOpenSaysWhyNothingIsPresent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	var calls atomic.Int32
	err := c.openInVain(refusing{c, &calls}, c.options(), func() bool { return int(calls.Load()) > len(c.daemons) })
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "not recorded it as present") || !strings.Contains(err.Error(), "no such log") {
		t.Fatalf("%v", err)
	}
}
