package etcd

import (
	"context"
	"log/slog"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Options configure a client.
type Options struct {
	// Lease sends keep-alives.
	Lease pb.LeaseClient
	// CallTimeout limits the duration of one call, including its retries.
	CallTimeout time.Duration
	// UniquePrefix is the prefix of keys that only one transaction ever writes. If the response to
	// a write is lost, such a key shows for certain whether etcd has applied the write.
	UniquePrefix string
	// LeaderCheckInterval is how often a keep-alive stream checks whether etcd's leader has
	// changed; 10 s if zero.
	LeaderCheckInterval time.Duration
	// Logger receives debug messages.
	Logger *slog.Logger
}

// Client adds timeouts, failover between members, and lease renewal to etcd's own client.
type Client struct {
	client         *clientv3.Client
	opts           Options
	renewer        *renewer // renews leases
	expiredRenewer *renewer // renews leases that may have expired

	mu     sync.Mutex
	shared []*SharedLease
}

// NewClient starts nothing. Leases are renewed only while Run is running.
func NewClient(client *clientv3.Client, o Options) *Client {
	c := &Client{client: client, opts: o, renewer: newRenewer(o.Lease), expiredRenewer: newRenewer(o.Lease)}
	c.expiredRenewer.forExpired = true
	if o.LeaderCheckInterval > 0 {
		c.renewer.leaderCheck, c.expiredRenewer.leaderCheck = o.LeaderCheckInterval, o.LeaderCheckInterval
	}
	return c
}

// Run maintains the keep-alive streams until ctx ends, and returns the context's error.
func (c *Client) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { _ = c.expiredRenewer.run(ctx) }) // it fails only when ctx ends
	return c.renewer.run(ctx)
}

// CallContext returns a context with the timeout for one call. With it, an etcd member without a
// leader refuses requests at once.
func (c *Client) CallContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(clientv3.WithRequireLeader(ctx), c.opts.CallTimeout, errCallTimeout)
}
