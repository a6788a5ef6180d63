package store

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
)

// behindProxies are three members that a store reaches through a proxy each.
type behindProxies struct {
	*threeMembers
	proxies []*faultproxy.Proxy
}

func newBehindProxies(t *testing.T) *behindProxies {
	t.Helper()
	c := &behindProxies{threeMembers: &threeMembers{}}
	var direct []string
	c.members, direct, c.closers = cluster(t)
	for _, e := range direct {
		u, err := url.Parse(e)
		if err != nil {
			t.Fatal(err)
		}
		p := faultproxy.Start(t, u.Host)
		c.proxies, c.endpoints = append(c.proxies, p), append(c.endpoints, "http://"+p.Addr())
	}
	x, err := Dial(t.Context(), c.endpoints, DialOptions{Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	if c.s, err = New(x.Client, Options{Lease: x.Lease, Logger: quiet(), CallTimeout: 20 * time.Second}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(runOnly(t, c.s.Run))
	await.Until(t, "ready", func() bool { return c.s.Ready() == nil })
	return c
}

// isolate cuts a member off from the others, which have a leader then, or no longer.
func (c *behindProxies) isolate(t *testing.T, i int, cut bool) {
	t.Helper()
	alone := c.members[i].Server
	for j, m := range c.members {
		switch {
		case j == i:
		case cut:
			alone.CutPeer(m.Server.MemberID())
			m.Server.CutPeer(alone.MemberID())
		default:
			alone.MendPeer(m.Server.MemberID())
			m.Server.MendPeer(alone.MemberID())
		}
	}
	await.Until(t, "the others have a leader", func() bool {
		for j, m := range c.members {
			if j != i && m.Server.Leader() == m.Server.MemberID() {
				return true
			}
		}
		return !cut
	})
}

// TestOneMemberIsCutOff: whichever of three members is away, from the others or from
// the server, every call is answered and none is made twice, and event streams go on.
func TestOneMemberIsCutOff(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for many elections")
	}
	t.Parallel()
	c := newBehindProxies(t)
	for _, cut := range []struct {
		name string
		do   func(t *testing.T, i int, cut bool)
	}{
		{"from the others", c.isolate},
		{"from the server", func(_ *testing.T, i int, cut bool) { c.proxies[i].Hold(cut) }},
	} {
		for _, who := range []string{"the leader", "a follower"} {
			t.Run(who+" "+cut.name, func(t *testing.T) {
				l := makeLog(t, c.s)
				i := -1
				await.Until(t, "there is a leader", func() bool { i = c.leader(); return i >= 0 })
				if who != "the leader" {
					i = (i + 1) % len(c.members)
				}
				sub, err := c.s.Events(t.Context(), 0)
				if err != nil {
					t.Fatal(err)
				}
				defer sub.Close()
				cut.do(t, i, true)
				defer cut.do(t, i, false)
				for n := range uint64(12) {
					a, err := c.s.OpenLog(t.Context(), OpenLogRequest{Log: l.Name, Takeover: true, LeaseTTL: time.Minute})
					if err != nil || a.Epoch != n+1 {
						t.Fatalf("open %d: %+v, %v", n+1, a, err)
					}
					if _, err := c.s.Renew(t.Context(), ref(a)); err != nil {
						t.Fatalf("renew %d: %v", n+1, err)
					}
				}
				for ev := next(t, sub, l.LogID); ev.Log == nil || ev.Log.Epoch < 12; {
					ev = next(t, sub, l.LogID)
				}
				await.Until(t, "the view follows", func() bool { return c.s.Ready() == nil })
			})
		}
	}
}

// A proxy or gateway in front of a member that is away may answer in its place, with 404: calls go on
// with the others.
func TestAnotherServerAnswersForAMember(t *testing.T) {
	t.Parallel()
	other := httptest.NewUnstartedServer(http.NotFoundHandler())
	other.Config.Protocols = new(http.Protocols)
	other.Config.Protocols.SetUnencryptedHTTP2(true)
	other.Start()
	defer other.Close()
	e := own(t, t.TempDir()) // a late read is repeated at the only true member, which is too much for the thousands of keys of the shared etcd
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{other.URL, e.Endpoint()}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	s, stop, err := startOn(client, e.Lease, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	l := makeLog(t, s)
	for n := range uint64(12) {
		a, err := s.OpenLog(t.Context(), OpenLogRequest{Log: l.Name, Takeover: true, LeaseTTL: time.Minute})
		if err != nil || a.Epoch != n+1 {
			t.Fatalf("open %d: %+v, %v", n+1, a, err)
		}
	}
}

// silentWatcher is a member that hangs: the first watch of an event stream brings nothing.
type silentWatcher struct{ clientv3.Watcher }

func (w silentWatcher) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	if md, _ := metadata.FromOutgoingContext(ctx); slices.Contains(md.Get("graven-watch"), "events-1") {
		return nil
	}
	return w.Watcher.Watch(ctx, key, opts...)
}

// An event stream whose etcd member hangs, but keeps its connection, goes on with another one.
func TestEventsGoOnWhenAMemberHangs(t *testing.T) {
	t.Parallel()
	client := edgeClient(shared.etcd.Client, nil)
	client.Watcher = silentWatcher{client.Watcher}
	s, stop, err := startOn(client, shared.etcd.Lease, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	sub, err := s.Events(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	first, second := daemon(t, s), daemon(t, s)
	for _, r := range []RegisterRequest{first, second} {
		if ev := next(t, sub, first.DaemonID, second.DaemonID); ev.ID != r.DaemonID {
			t.Errorf("an event about %s, want %s", ev.ID, r.DaemonID)
		}
	}
}

// overdueLease is a lease client whose streams answer for a lease that has run out only
// once that is released, and for nothing behind it before.
type overdueLease struct {
	pb.LeaseClient
	over    clientv3.LeaseID
	blocked chan struct{} // closed when such a lease is worked on
	release chan struct{}
	once    sync.Once
}

type overdueStream struct {
	pb.Lease_LeaseKeepAliveClient
	l *overdueLease
}

func (l *overdueLease) LeaseKeepAlive(ctx context.Context, opts ...grpc.CallOption) (pb.Lease_LeaseKeepAliveClient, error) {
	s, err := l.LeaseClient.LeaseKeepAlive(ctx, opts...)
	return &overdueStream{s, l}, err
}

func (s *overdueStream) Recv() (*pb.LeaseKeepAliveResponse, error) {
	r, err := s.Lease_LeaseKeepAliveClient.Recv()
	if err == nil && clientv3.LeaseID(r.ID) == s.l.over {
		s.l.once.Do(func() { close(s.l.blocked) })
		<-s.l.release
	}
	return r, err
}

// overdueClient says of one lease that its time is over.
type overdueClient struct {
	clientv3.Lease
	over *clientv3.LeaseID
}

func (c overdueClient) TimeToLive(ctx context.Context, id clientv3.LeaseID, opts ...clientv3.LeaseOption) (*clientv3.LeaseTimeToLiveResponse, error) {
	r, err := c.Lease.TimeToLive(ctx, id, opts...)
	if err == nil && id == *c.over {
		r.TTL = 0
	}
	return r, err
}

// A lease that may be over keeps none waiting that lives.
func TestLivingLeasesDoNotWaitForThoseThatAreOver(t *testing.T) {
	t.Parallel()
	l := &overdueLease{LeaseClient: shared.etcd.Lease, blocked: make(chan struct{}), release: make(chan struct{})}
	client := edgeClient(shared.etcd.Client, nil)
	client.Lease = overdueClient{client.Lease, &l.over}
	s, stop, err := startOn(client, l, Options{CallTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	// s knows nothing about the leases that the other server has granted.
	dead, alive, unheard := daemon(t, shared.store), daemon(t, s), daemon(t, shared.store)
	l.over = shared.store.view.live(dead.DaemonID).Lease

	late := make(chan error, 1)
	go func() {
		_, err := s.Heartbeat(t.Context(), HeartbeatRequest{DaemonID: dead.DaemonID, Incarnation: 1, Free: dead.Free})
		late <- err
	}()
	<-l.blocked
	for _, r := range []RegisterRequest{alive, unheard} {
		if _, err := s.Heartbeat(t.Context(), HeartbeatRequest{DaemonID: r.DaemonID, Incarnation: 1, Free: r.Free}); err != nil {
			t.Error(err)
		}
	}
	select {
	case err := <-late:
		t.Errorf("the renewal that was to block was answered: %v", err)
	default:
	}
	close(l.release)
	if err := <-late; err != nil {
		t.Error(err)
	}
}
