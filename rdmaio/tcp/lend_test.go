package tcp

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
)

// lending is a replica whose ring a card may write, and its lanes.
type lending struct {
	*rdmaiotest.Replica
	opened chan *rdmaio.LaneSession
	offers chan rdmaio.LaneOffer
	reply  rdmaio.LaneReply
	refuse error

	mu     sync.Mutex
	events []string
}

func newLending(t *testing.T) *lending {
	t.Helper()
	return &lending{
		Replica: rdmaiotest.NewReplica(t, ringSize), reply: someReply(),
		opened: make(chan *rdmaio.LaneSession, 8), offers: make(chan rdmaio.LaneOffer, 8),
	}
}

func (l *lending) Hello(ctx context.Context, h rdmaio.Hello) (rdmaio.Target, rdmaio.Welcome, error) {
	t, w, err := l.Replica.Hello(ctx, h)
	return lent{t, t.(rdmaio.Lender), l}, w, err
}

// lent records the writes that come by the connection, and the end of the session.
type lent struct {
	rdmaio.Target
	rdmaio.Lender
	l *lending
}

func (t lent) Write(lsn uint64, p []byte) error {
	t.l.event("write")
	return t.Target.Write(lsn, p)
}

func (t lent) Flush() (uint64, error) {
	t.l.event("flush")
	return t.Target.Flush()
}

func (t lent) Close() {
	t.l.event("target closed")
	t.Target.Close()
}

func (l *lending) Open(s *rdmaio.LaneSession, o rdmaio.LaneOffer) (rdmaio.Lane, rdmaio.LaneReply, error) {
	l.event("lane opened")
	if l.refuse != nil {
		return nil, rdmaio.LaneReply{}, l.refuse
	}
	l.opened <- s
	l.offers <- o
	return fakeLane{l}, l.reply, nil
}

func (l *lending) event(what string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, what)
}

func (l *lending) saw() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]string(nil), l.events...)
}

type fakeLane struct{ l *lending }

func (f fakeLane) Close() { f.l.event("lane closed") }

// withLanes returns options of a listener with a card.
func withLanes(l rdmaio.Lanes) Options {
	o := quiet()
	o.Lanes = l
	return o
}

// lane dials, fences, and opens a lane.
func (l *lending) lane(t *testing.T, far, near Options) (*peer, *rdmaio.LaneSession) {
	t.Helper()
	far.Lanes = l
	p := dial(t, serve(t, l, far), someHello(), near)
	if _, err := p.Fence(t.Context()); err != nil {
		t.Fatal(err)
	}
	reply, err := p.OpenLane(t.Context(), someOffer())
	if err != nil || reply != someReply() {
		t.Fatalf("OpenLane: %+v, %v, want %+v", reply, err, someReply())
	}
	return p, <-l.opened
}

// A session has one lane at a time. The lane is closed before another one replaces it, before
// bytes come by the connection, and before the target is closed.
func TestALaneEndsBeforeWhatFollowsIt(t *testing.T) {
	t.Parallel()
	host := newLending(t)
	p, s := host.lane(t, quiet(), quiet())
	if _, ok := s.Target.(lent); !ok || s.Local.String() != p.conn.RemoteAddr().String() || s.Remote.String() != p.LocalAddr().String() {
		t.Errorf("the lane was told of %+v", s)
	}
	if offer := <-host.offers; offer != someOffer() {
		t.Errorf("the offer arrived as %+v, want %+v", offer, someOffer())
	}
	again := func() {
		t.Helper()
		if _, err := p.OpenLane(t.Context(), someOffer()); err != nil {
			t.Fatal(err)
		}
	}
	again()
	l := rdmaiotest.NewMirror(t, ringSize)
	lsn, segs := l.Add(100)
	if err := p.Post(lsn, segs); err != nil {
		t.Fatal(err)
	}
	p.Durable(l.Tail())
	again()
	if err := p.Post(l.Tail(), nil); err != nil {
		t.Fatal(err)
	}
	p.Durable(l.Tail())
	again()
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	host.AwaitClosed(1)
	want := []string{
		"lane opened", "lane closed", "lane opened", "lane closed", "write", "flush",
		"lane opened", "lane closed", "flush", "lane opened", "lane closed", "target closed",
	}
	if got := host.saw(); !reflect.DeepEqual(got, want) {
		t.Errorf("the far end saw %q, want %q", got, want)
	}
}

// A refusal concerns only the lane, and gives the reason.
func TestLanesAreRefused(t *testing.T) {
	t.Parallel()
	const notFenced = "the session has not fenced the replica; Fence comes first"
	for name, test := range map[string]struct {
		spoil func(l *lending, o *rdmaio.LaneOffer)
		fence bool
		want  string
	}{
		"no fence":            {func(*lending, *rdmaio.LaneOffer) {}, false, notFenced},
		"a fence that failed": {func(l *lending, _ *rdmaio.LaneOffer) { l.Fail("Fence", rdmaio.ErrFenced) }, true, notFenced},
		"a bad offer": {
			func(_ *lending, o *rdmaio.LaneOffer) { o.End.MTU = 1500 }, true,
			"Lane: MTU is 1500 bytes, must be 256, 512, 1024, 2048 or 4096",
		},
		"the card's words": {func(l *lending, _ *rdmaio.LaneOffer) { l.refuse = errors.New("no port is up") }, true, "no port is up"},
		"a typed refusal": {
			func(l *lending, _ *rdmaio.LaneOffer) {
				l.refuse = &rdmaio.Error{Kind: rdmaio.ErrLane, Detail: "no port is up"}
			}, true,
			"no port is up",
		},
	} {
		host, offer := newLending(t), someOffer()
		test.spoil(host, &offer)
		refusesLane(t, name, host, withLanes(host), test.fence, offer, test.want)
	}
	host := newLending(t)
	refusesLane(t, "no card", host, quiet(), true, someOffer(), "this daemon uses no RDMA card")
	refusesLane(t, "no lender", plainHost{host.Replica}, withLanes(host), true, someOffer(), "no card can write the medium of this daemon's pool")
}

// plainHost has targets that don't implement rdmaio.Lender.
type plainHost struct{ rdmaio.Host }

func (p plainHost) Hello(ctx context.Context, h rdmaio.Hello) (rdmaio.Target, rdmaio.Welcome, error) {
	t, w, err := p.Host.Hello(ctx, h)
	return struct{ rdmaio.Target }{t}, w, err
}

// refusesLane requests a lane, expects a refusal, and uses the session.
func refusesLane(t *testing.T, name string, host rdmaio.Host, far Options, fence bool, offer rdmaio.LaneOffer, want string) {
	t.Helper()
	p := dial(t, serve(t, host, far), someHello(), quiet())
	if fence {
		_, _ = p.Fence(t.Context()) // one of them refuses
	}
	want = "Lane: " + rdmaio.ErrLane.Error() + ": " + want
	if _, err := p.OpenLane(t.Context(), offer); !errors.Is(err, rdmaio.ErrLane) || err.Error() != want {
		t.Errorf("%s: OpenLane: %v, want %s", name, err, want)
	}
	if _, err := p.Info(t.Context()); err != nil {
		t.Errorf("%s: the session is over: %v", name, err)
	}
}

// After an invalid reply the client has no lane, and the session continues.
func TestAReplyThatMakesNoSense(t *testing.T) {
	t.Parallel()
	host := newLending(t)
	host.reply.Capacity /= 2
	p := dial(t, serve(t, host, withLanes(host)), someHello(), quiet())
	if _, err := p.Fence(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := p.OpenLane(t.Context(), someOffer()); !errors.Is(err, rdmaio.ErrLane) {
		t.Errorf("OpenLane: %v", err)
	}
	if _, err := p.Info(t.Context()); err != nil {
		t.Errorf("the session is over: %v", err)
	}
}

// A failure of the lane ends the session, and the client gets the first error.
func TestALaneThatFails(t *testing.T) {
	t.Parallel()
	host := newLending(t)
	p, s := host.lane(t, quiet(), quiet())
	s.Fail(&rdmaio.Error{Kind: rdmaio.ErrChain, Detail: "at LSN 64"})
	s.Fail(rdmaio.ErrInternal)
	if err := p.End(); !errors.Is(err, rdmaio.ErrChain) || !strings.Contains(err.Error(), "at LSN 64") {
		t.Errorf("the session ended with %v, want %v", err, rdmaio.ErrChain)
	}
}

// Work of the lane counts as work of the session: a client that waits for it gets Busy, and
// waits longer than DeadAfter.
func TestALaneAtWorkIsBusy(t *testing.T) {
	t.Parallel()
	far, near := quiet(), quiet()
	far.BusyEvery, near.DeadAfter = 10*time.Millisecond, time.Second
	host := newLending(t)
	p, s := host.lane(t, far, near)
	s.Begin()
	looks := looking(p, func(int) uint32 { return 0 })
	for range 2 * silentTicks {
		select {
		case <-looks:
		case err := <-p.Ends:
			t.Fatalf("the session ended with %v", err)
		}
	}
	s.End()
	if err := p.End(); !errors.Is(err, rdmaio.ErrLost) {
		t.Errorf("the lane is silent, and the session ended with %v", err)
	}
}
