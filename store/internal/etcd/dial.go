package etcd

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// DialOptions are the options of Dial. The zero value is usable.
type DialOptions struct {
	// Timeout limits the time that Dial takes; 5 s if zero.
	Timeout time.Duration
	// TLS returns the TLS configuration for a connection to this host. It is called for each
	// connection, so certificates can change without a restart. It must be set for https endpoints,
	// and only for these.
	TLS func(host string) *tls.Config
	// Logger receives the log of etcd's client, as for Embedded; slog.Default() if nil.
	Logger *slog.Logger
	// FollowEvery is how often the client replaces its endpoints by those of etcd's voting members; never if zero.
	FollowEvery time.Duration
}

// External is a connection to an etcd that this program does not run.
type External struct {
	// Client is for store.New. Close closes it.
	Client *clientv3.Client
	// Lease is for store.Options.Lease. It sends keep-alives to etcd's leader.
	Lease pb.LeaseClient

	leader *LeaderLease
}

// Dial connects to etcd and reads probeKey, to check that etcd responds. Otherwise the error wraps
// ErrUnavailable and names the endpoints. It is an EndpointError if an endpoint is invalid, or a
// member is older than OldestEtcd.
func Dial(ctx context.Context, endpoints []string, probeKey string, o DialOptions) (*External, error) {
	if len(endpoints) == 0 {
		return nil, badEndpoint("must name at least one, such as http://127.0.0.1:2379")
	}
	if o.Timeout == 0 {
		o.Timeout = 5 * time.Second
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if err := checkSchemes(endpoints, o.TLS != nil); err != nil {
		return nil, err
	}
	config := clientv3.Config{
		Endpoints: endpoints, DialTimeout: o.Timeout,
		DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 5 * time.Second,
		Logger: zapLogger(o.Logger),
	}
	if o.TLS != nil {
		config.TLS = &tls.Config{MinVersion: tls.VersionTLS13} // only enables TLS; the credentials have the configuration
		config.DialOptions = []grpc.DialOption{grpc.WithTransportCredentials(reloadingCredentials{credentials.NewTLS(config.TLS), o.TLS})}
	}

	config.DialOptions = append(config.DialOptions, grpc.WithNoProxy()) // a server's proxy is meant for webhooks and S3
	return connect(ctx, config, probeKey, o)
}

func connect(ctx context.Context, config clientv3.Config, probeKey string, o DialOptions) (*External, error) {
	endpoints := config.Endpoints
	client, err := newFollowing(config, o.FollowEvery)
	if err != nil {
		return nil, fmt.Errorf("store: etcd endpoints %v: %w: %w", endpoints, ErrUnavailable, err)
	}
	ctx, cancel := context.WithTimeoutCause(clientv3.WithRequireLeader(ctx), o.Timeout, errCallTimeout)
	defer cancel()
	if _, err := client.Get(ctx, probeKey); err != nil {
		_ = client.Close()
		return nil, fmt.Errorf("store: etcd endpoints %v: %w", endpoints, WrapError(ctx, "connect", err))
	}
	if err := checkVersions(ctx, client, endpoints); err != nil {
		_ = client.Close()
		return nil, err
	}
	leader := &LeaderLease{LeaseClient: pb.NewLeaseClient(client.ActiveConnection()), main: client, config: config}
	return &External{Client: client, Lease: leader, leader: leader}, nil
}

// checkSchemes checks that all endpoints use https if certificates are given, and http otherwise.
func checkSchemes(endpoints []string, secured bool) error {
	for _, e := range endpoints {
		if strings.HasPrefix(e, "https://") != secured {
			if secured {
				return badEndpoint("%.200q must begin with https://, since certificates for etcd are given", e)
			}
			return badEndpoint("%.200q needs certificates; give etcd's authority, and a certificate and key for it", e)
		}
	}
	return nil
}

// reloadingCredentials are credentials that get a new TLS configuration for each connection.
type reloadingCredentials struct {
	credentials.TransportCredentials
	config func(host string) *tls.Config
}

// ClientHandshake implements credentials.TransportCredentials.
func (f reloadingCredentials) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	host, _, err := net.SplitHostPort(authority)
	if err != nil {
		host = authority
	}
	return credentials.NewTLS(f.config(host)).ClientHandshake(ctx, authority, conn)
}

// Clone implements credentials.TransportCredentials.
func (f reloadingCredentials) Clone() credentials.TransportCredentials {
	return reloadingCredentials{f.TransportCredentials.Clone(), f.config}
}

// Close closes the connections. Stop all users of Client first.
func (x *External) Close() error {
	x.leader.drop()
	return x.Client.Close()
}

// LeaderLease is a lease client that sends keep-alives to etcd's leader. A follower would forward
// each of them by HTTP.
type LeaderLease struct {
	pb.LeaseClient // for requests that any member can answer
	main           *clientv3.Client
	config         clientv3.Config

	mu       sync.Mutex
	conn     *clientv3.Client // to endpoint; nil before the first use
	endpoint string
}

// LeaseKeepAlive implements pb.LeaseClient.
func (l *LeaderLease) LeaseKeepAlive(ctx context.Context, opts ...grpc.CallOption) (pb.Lease_LeaseKeepAliveClient, error) {
	endpoint := l.find(ctx)
	if endpoint == "" || len(l.main.Endpoints()) == 1 {
		return l.LeaseClient.LeaseKeepAlive(ctx, opts...)
	}
	conn, err := l.connect(endpoint)
	if err != nil {
		return nil, err
	}
	return pb.NewLeaseClient(conn.ActiveConnection()).LeaseKeepAlive(ctx, opts...)
}

// Moved implements leaderTracker.
func (l *LeaderLease) Moved(ctx context.Context) bool {
	if len(l.main.Endpoints()) == 1 {
		return false
	}
	at, endpoint := l.Endpoint(), l.find(ctx)
	return endpoint != "" && endpoint != at
}

// find asks all endpoints concurrently and returns the leader's. If the leader can't be reached, it
// returns a follower that answers, preferably the present one, or "".
func (l *LeaderLease) find(ctx context.Context) string {
	endpoints := l.main.Endpoints()
	if len(endpoints) == 1 {
		return endpoints[0]
	}
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), l.config.DialTimeout/5)
	defer cancel()
	var mu sync.Mutex
	var leader string
	var followers []string
	var wg sync.WaitGroup
	for _, endpoint := range endpoints {
		wg.Go(func() {
			status, err := l.main.Status(ctx, endpoint)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if status.Leader != 0 && status.Leader == status.Header.MemberId {
				leader = endpoint
				cancel()
				return
			}
			followers = append(followers, endpoint)
		})
	}
	wg.Wait()
	switch at := l.Endpoint(); {
	case leader != "":
		return leader
	case slices.Contains(followers, at) || len(followers) == 0:
		return at
	}
	return followers[0]
}

// Endpoint returns the present endpoint of the streams, or "".
func (l *LeaderLease) Endpoint() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endpoint
}

func (l *LeaderLease) connect(endpoint string) (*clientv3.Client, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil && l.endpoint == endpoint {
		return l.conn, nil
	}
	config := l.config
	config.Endpoints = []string{endpoint}
	conn, err := clientv3.New(config)
	if err != nil {
		return nil, fmt.Errorf("store: connect to etcd's leader at %s: %w", endpoint, err)
	}
	if l.conn != nil {
		_ = l.conn.Close()
	}
	l.conn, l.endpoint = conn, endpoint
	return conn, nil
}

func (l *LeaderLease) drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil {
		_ = l.conn.Close()
		l.conn = nil
	}
}

// OldestEtcd is the oldest supported release of etcd. In older releases a watch may lose an event
// after a compaction, or report progress beyond events that it has not delivered; a cache that
// follows the watch would stay wrong.
const OldestEtcd = "3.5.13"

// versionTimeout is how long Dial waits for the members' versions.
const versionTimeout = time.Second

// checkVersions returns an error if a member is too old. Members that don't answer are skipped.
func checkVersions(ctx context.Context, client *clientv3.Client, endpoints []string) error {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	errs := make([]error, len(endpoints))
	var wg sync.WaitGroup
	for i, e := range endpoints {
		wg.Go(func() {
			if status, err := client.Status(ctx, e); err == nil {
				errs[i] = checkVersion(e, status.Version)
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// checkVersion accepts versions that it can't parse.
func checkVersion(endpoint, version string) error {
	var have, least [3]int
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &have[0], &have[1], &have[2]); err != nil {
		return nil
	}
	_, _ = fmt.Sscanf(OldestEtcd, "%d.%d.%d", &least[0], &least[1], &least[2])
	for i := range have {
		if have[i] != least[i] {
			if have[i] > least[i] {
				return nil
			}
			return badEndpoint("%.200q is etcd %s, whose watches lose changes; upgrade it to %s or later", endpoint, version, OldestEtcd)
		}
	}
	return nil
}
