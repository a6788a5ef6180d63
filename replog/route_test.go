package replog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/test/await"
)

// laneless is a session of a dialer that requires RDMA, with a replica that has none.
type laneless struct{ rdmaio.Session }

func (laneless) Fence(context.Context) (format.Report, error) {
	return format.Report{}, fmt.Errorf("%w: no card here", rdmaio.ErrLane)
}

// routed is a session that reports a transport.
type routed struct {
	rdmaio.Session
	route rdmaio.Route
}

func (r routed) Route() rdmaio.Route { return r.route }

// dialThrough wraps each session with the n-th replica.
func (c *cluster) dialThrough(wrap func(n int, s rdmaio.Session) rdmaio.Session) func(*Options) {
	return func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, address string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
			s, w, err := dial(ctx, address, h, ev)
			if err == nil {
				s = wrap(int(h.Replica[1]), s)
			}
			return s, w, err
		}
	}
}

// TestNoLanes: an open fails when RDMA is required and too few replicas have it, and releases
// the lease.
func TestNoLanes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	o := c.options()
	c.dialThrough(func(n int, s rdmaio.Session) rdmaio.Session {
		if n > 0 {
			return laneless{s}
		}
		return s
	})(&o)
	for range 2 { // the second one finds no lease
		_, err := Open(testContext(t), c, OpenRequest{Log: "vm-1"}, o)
		if !errors.Is(err, rdmaio.ErrLane) || !strings.Contains(err.Error(), "no card here") {
			t.Fatalf("open: %v", err)
		}
	}
}

// roomless is a session with a thin pool that is full.
type roomless struct{ rdmaio.Session }

func (roomless) Fence(context.Context) (format.Report, error) {
	return format.Report{}, &rdmaio.Error{Kind: rdmaio.ErrNoSpace, Detail: "close another log"}
}

// TestNoRoom: an open fails at once when too few pools have room for the log, releases the
// lease, and loses nothing. One full pool does not prevent an open.
func TestNoRoom(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	appendRecords(t, w, 0, 3)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	fullFrom := func(first int) func(*Options) {
		return c.dialThrough(func(n int, s rdmaio.Session) rdmaio.Session {
			if n >= first {
				return roomless{s}
			}
			return s
		})
	}
	o := c.options()
	fullFrom(1)(&o)
	ctx := testContext(t)
	if _, err := Open(ctx, c, OpenRequest{Log: "vm-1"}, o); !errors.Is(err, rdmaio.ErrNoSpace) || !strings.Contains(err.Error(), "close another log") || ctx.Err() != nil {
		t.Fatalf("open: %v", err)
	}
	wantRecords(t, c.open(OpenRequest{}, fullFrom(2)), 0, 3)
}

// TestTurnedAway: an open fails when the daemons refuse this writer's connections, for instance
// because it does not use TLS.
func TestTurnedAway(t *testing.T) {
	t.Parallel()
	for _, why := range []error{rdmaio.ErrTLS, rdmaio.ErrUntrusted, rdmaio.ErrGrantNoKey, rdmaio.ErrGrantClientKey} {
		c := newCluster(t, setup{})
		o := c.options()
		dial := o.Dial
		o.Dial = func(ctx context.Context, address string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
			if h.Replica[1] > 0 {
				return nil, rdmaio.Welcome{}, &rdmaio.Error{Kind: why, Detail: "do this"}
			}
			return dial(ctx, address, h, ev)
		}
		if _, err := Open(testContext(t), c, OpenRequest{Log: "vm-1"}, o); !errors.Is(err, why) || !strings.Contains(err.Error(), "do this") {
			t.Errorf("open: %v, want %v", err, why)
		}
	}
}

// TestLanesAreLost: appends of a writer that requires RDMA fail with the reason while too few
// replicas have it, and succeed when enough have it again.
func TestLanesAreLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{proxied: true})
	var refuses atomic.Bool
	w := c.open(OpenRequest{}, c.dialThrough(func(_ int, s rdmaio.Session) rdmaio.Session {
		if refuses.Load() {
			return laneless{s}
		}
		return s
	}))
	settle(t, w)
	appendRecords(t, w, 0, 3)
	refuses.Store(true)
	for _, p := range c.proxies {
		p.Cut()
	}
	await.Until(t, "an append fails for want of lanes", func() bool {
		_, err := w.Append(testContext(t), format.Record{Payload: payload(0)})
		return errors.Is(err, rdmaio.ErrLane)
	})
	refuses.Store(false)
	settle(t, w)
	if _, err := w.Append(testContext(t), format.Record{Payload: payload(0)}); err != nil {
		t.Fatal(err)
	}
}

// TestRoutes: a replica without RDMA counts as unreachable, and Routes returns the transport of
// each replica, or why there is none.
func TestRoutes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	var refuses atomic.Bool
	refuses.Store(true)
	far := errors.New("its pool is on a disk")
	w := c.open(OpenRequest{}, c.dialThrough(func(n int, s rdmaio.Session) rdmaio.Session {
		switch {
		case n == 0:
			return routed{s, rdmaio.Route{Transport: "verbs", Card: "mlx5_0"}}
		case n == 1:
			return routed{s, rdmaio.Route{Transport: "tcp", Why: far}}
		case refuses.Load():
			return laneless{s}
		}
		return s
	}))
	if err := w.Settle(testContext(t)); err != nil {
		t.Fatal(err)
	}
	rs := w.Routes()
	if len(rs) != 3 || rs[0].Transport != "verbs" || rs[0].Card != "mlx5_0" || rs[0].Why != nil ||
		rs[1].Transport != "tcp" || rs[1].Why != far || //nolint:errorlint // it is handed on as it is
		rs[2].Transport != "" || !errors.Is(rs[2].Why, rdmaio.ErrLane) {
		t.Fatalf("%+v", rs)
	}
	if rs[2].Daemon != "d2" || rs[2].Replica != c.log.Replicas[2].ID {
		t.Fatalf("%+v", rs[2])
	}
	refuses.Store(false) // from now on its session has nothing to say of its way
	settle(t, w)
	if r := w.Routes()[2]; r.Transport != "tcp" || r.Why != nil {
		t.Fatalf("%+v", r)
	}
}
