package store

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/test/await"
)

// followedLease counts the streams of a lease client that follows the leader, and its checks of the leader.
type followedLease struct {
	*etcd.LeaderLease
	streams, checks atomic.Int32
}

func (l *followedLease) Moved(ctx context.Context) bool {
	defer l.checks.Add(1)
	return l.LeaderLease.Moved(ctx)
}

func (l *followedLease) LeaseKeepAlive(ctx context.Context, opts ...grpc.CallOption) (pb.Lease_LeaseKeepAliveClient, error) {
	l.streams.Add(1)
	return l.LeaderLease.LeaseKeepAlive(ctx, opts...)
}

// threeMembers is a store on three etcd members whose leader can be moved.
type threeMembers struct {
	members   []*embed.Etcd
	endpoints []string
	closers   []func()
	lease     *followedLease
	s         *Store
}

func newThreeMembers(t *testing.T) *threeMembers {
	t.Helper()
	c := &threeMembers{}
	c.members, c.endpoints, c.closers = cluster(t)
	x, err := Dial(t.Context(), c.endpoints, DialOptions{Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	c.lease = &followedLease{LeaderLease: x.Lease.(*etcd.LeaderLease)}
	if c.s, err = New(edgeClient(x.Client, nil), Options{Lease: c.lease, Logger: quiet(), CallTimeout: 20 * time.Second}); err != nil {
		t.Fatal(err)
	}
	o := c.s.opts.etcdOptions()
	o.LeaderCheckInterval = 20 * time.Millisecond
	c.s.connect(o)
	t.Cleanup(runOnly(t, c.s.Run))
	await.Until(t, "ready", func() bool { return c.s.Ready() == nil })
	return c
}

// leader is which member leads, -1 for none.
func (c *threeMembers) leader() int {
	for i, m := range c.members {
		if m.Server.Leader() == m.Server.MemberID() {
			return i
		}
	}
	return -1
}

// move makes another member the leader.
func (c *threeMembers) move(t *testing.T) {
	t.Helper()
	to := -1
	await.Until(t, "a leader hands over", func() bool {
		from := c.leader()
		if from < 0 {
			return false
		}
		to = (from + 1) % len(c.members)
		leader := c.members[from].Server
		return leader.MoveLeader(t.Context(), uint64(leader.MemberID()), uint64(c.members[to].Server.MemberID())) == nil
	})
	await.Until(t, "the leader has moved", func() bool { return c.leader() == to })
}

// TestEtcdsLeaderMoves: one stream carries all renewals and goes where the leader
// goes; no lease is lost by it, and no transaction is half done.
func TestEtcdsLeaderMoves(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for time-outs and elections of etcd")
	}
	t.Parallel()
	c := newThreeMembers(t)
	t.Run("renewals follow", c.renewalsFollow)
	t.Run("in the middle of a call", c.movedInTheMiddle)
	t.Run("and dies", func(t *testing.T) {
		r := daemon(t, c.s)
		c.closers[c.leader()]()
		await.Until(t, "heartbeats go through again", func() bool {
			_, err := c.s.Heartbeat(t.Context(), HeartbeatRequest{DaemonID: r.DaemonID, Incarnation: 1, Free: r.Free})
			return err == nil
		})
	})
}

func (c *threeMembers) renewalsFollow(t *testing.T) {
	r := daemon(t, c.s)
	before := c.s.view.live(r.DaemonID)
	beat := func() {
		t.Helper()
		if _, err := c.s.Heartbeat(t.Context(), HeartbeatRequest{DaemonID: r.DaemonID, Incarnation: 1, Free: r.Free}); err != nil {
			t.Fatal(err)
		}
	}
	follows := func() bool {
		beat()
		leader := c.leader()
		return leader >= 0 && c.lease.Endpoint() == c.endpoints[leader]
	}
	await.Until(t, "the stream goes to the leader", follows)
	// A starved machine costs further streams: etcd holds an election, or a stream is silent for a second. A wrong client needs them at every move.
	var needed []int32
	for !slices.Contains(needed, 1) {
		if len(needed) == 5 {
			t.Fatalf("following the leader took %v streams", needed)
		}
		streams := c.lease.streams.Load()
		c.move(t)
		await.Until(t, "the stream has followed", func() bool { return follows() && c.lease.streams.Load() > streams })
		checks := c.lease.checks.Load()
		await.Until(t, "the leader is checked five more times", func() bool {
			beat()
			return c.lease.checks.Load() >= checks+5
		})
		needed = append(needed, c.lease.streams.Load()-streams)
	}
	if now := c.s.view.live(r.DaemonID); now == nil || now.Lease != before.Lease || now.Mod != before.Mod {
		t.Errorf("the lease was lost: %+v, before %+v", now, before)
	}
}

// movedInTheMiddle moves the leader between a call's read and its commit, and
// between its commit and the answer. Whatever it answers, its repetition finds
// the one change.
func (c *threeMembers) movedInTheMiddle(t *testing.T) {
	move := func() error {
		c.move(t)
		return nil
	}
	for name, p := range map[string]func() *plan{
		"before": func() *plan { return &plan{before: move} },
		"after":  func() *plan { return &plan{after: move, lose: true} },
	} {
		t.Run(name, func(t *testing.T) {
			r := daemonReq(t)
			settle(t, p(), func(ctx context.Context) error {
				_, err := c.s.Register(ctx, r)
				return err
			})
			create := CreateLogRequest{
				Name: logName(t), Daemons: []string{r.DaemonID}, AckQuorum: 1, CapacityBytes: 4096, IdempotencyKey: uuid.NewString(),
			}
			settle(t, p(), func(ctx context.Context) error { return made(c.s.CreateLog(ctx, create)) })
			open := OpenLogRequest{Log: create.Name, IdempotencyKey: uuid.NewString()}
			settle(t, p(), func(ctx context.Context) error {
				a, err := c.s.OpenLog(ctx, open)
				if err == nil && a.Epoch != 1 {
					t.Errorf("epoch %d", a.Epoch)
				}
				return err
			})
			if n := reserved(t, c.s, r.DaemonID); n != oneLog {
				t.Errorf("%d bytes reserved, want %d", n, oneLog)
			}
		})
	}
}

// settle makes a call under the plan until it is answered. The plan's moment comes
// once, in the first attempt that gets so far.
func settle(t *testing.T, p *plan, call func(ctx context.Context) error) {
	t.Helper()
	await.Until(t, "the call is answered", func() bool {
		err := call(p.in(t.Context()))
		if err != nil && !errors.Is(err, ErrUnavailable) {
			t.Fatal(err)
		}
		return err == nil
	})
	p.happened(t)
}
