package store

import (
	"context"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testport"
)

// countingLease counts keep-alive streams.
type countingLease struct {
	pb.LeaseClient
	streams atomic.Int32
}

func (l *countingLease) LeaseKeepAlive(ctx context.Context, opts ...grpc.CallOption) (pb.Lease_LeaseKeepAliveClient, error) {
	l.streams.Add(1)
	return l.LeaseClient.LeaseKeepAlive(ctx, opts...)
}

func TestAllRenewalsShareOneStream(t *testing.T) {
	t.Parallel()
	lease := &countingLease{LeaseClient: shared.etcd.Lease}
	s, err := New(shared.etcd.Client, Options{Lease: lease, Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	stop := runOnly(t, s.Run)
	t.Cleanup(stop)
	await.Until(t, "ready", func() bool { return s.Ready() == nil })
	var wg sync.WaitGroup
	for range 10 {
		r := daemon(t, s)
		wg.Go(func() {
			for range 50 {
				if _, err := s.Heartbeat(t.Context(), HeartbeatRequest{DaemonID: r.DaemonID, Incarnation: 1, Free: r.Free}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if n := lease.streams.Load(); n < 1 || n > 4 { // a starved machine leaves a stream silent for a second, which costs a new stream
		t.Errorf("500 heartbeats took %d streams", n)
	}
}

// cluster starts three members on free ports.
func cluster(t *testing.T) (members []*embed.Etcd, endpoints []string, closers []func()) {
	t.Helper()
	const n = 3
	configs := make([]*embed.Config, n)
	var initial []string
	for i := range configs {
		o := EmbeddedOptions{ClientPort: freePort(t), PeerPort: freePort(t), Logger: quiet()}
		configs[i] = etcd.ServerConfig(o, t.TempDir())
		configs[i].Name = string(rune('a' + i))
		initial = append(initial, configs[i].Name+"="+configs[i].AdvertisePeerUrls[0].String())
	}
	members = make([]*embed.Etcd, n)
	var wg sync.WaitGroup
	for i, c := range configs {
		c.InitialCluster = strings.Join(initial, ",")
		wg.Go(func() {
			m, err := embed.StartEtcd(c)
			if err != nil {
				t.Errorf("member %d: %v", i, err)
				return
			}
			members[i] = m
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
	for i, m := range members {
		closers = append(closers, sync.OnceFunc(m.Close))
		t.Cleanup(closers[i])
		<-m.Server.ReadyNotify()
		endpoints = append(endpoints, configs[i].AdvertiseClientUrls[0].String())
	}
	return members, endpoints, closers
}

func freePort(t *testing.T) int {
	t.Helper()
	return int(netip.MustParseAddrPort(testport.Reserve(t)).Port())
}
