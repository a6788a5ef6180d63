package etcd

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// GrantLease creates a lease of at least ttl, rounded up to seconds.
func (c *Client) GrantLease(ctx context.Context, ttl time.Duration) (clientv3.LeaseID, time.Duration, error) {
	began := time.Now()
	resp, err := OnAnyMember(ctx, c, func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) {
		return c.client.Grant(ctx, WholeSeconds(ttl)) // a lease that is not used expires
	})
	if err != nil {
		return 0, 0, WrapError(ctx, "grant lease", err)
	}
	granted := time.Duration(resp.TTL) * time.Second
	c.renewer.recordRenewal(resp.ID, began, granted)
	return resp.ID, granted, nil
}

// RenewLease renews a lease and returns its time to live, or zero if it has expired. A lease that
// may have expired is checked first. If it is overdue, it is renewed over a separate stream, so
// that it does not delay valid leases.
func (c *Client) RenewLease(ctx context.Context, id clientv3.LeaseID) (time.Duration, error) {
	began, k := time.Now(), c.renewer
	if !k.isValid(id) {
		left, err := OnAnyMember(ctx, c, func(ctx context.Context) (*clientv3.LeaseTimeToLiveResponse, error) {
			return c.client.TimeToLive(ctx, id)
		})
		switch {
		case err != nil:
			return 0, WrapError(ctx, "renew lease", err)
		case left.GrantedTTL == 0:
			return 0, nil
		case left.TTL <= 0:
			k = c.expiredRenewer
		}
	}
	ttl, err := k.renew(ctx, id)
	if ttl > 0 {
		c.renewer.recordRenewal(id, began, ttl)
	}
	return ttl, err
}

// LeaseAge returns the time since a lease was last renewed, rounded up to seconds, and its time to live.
func (c *Client) LeaseAge(ctx context.Context, id clientv3.LeaseID) (age, ttl time.Duration, _ error) {
	left, err := OnAnyMember(ctx, c, func(ctx context.Context) (*clientv3.LeaseTimeToLiveResponse, error) {
		return c.client.TimeToLive(ctx, id)
	})
	switch {
	case err != nil:
		return 0, 0, WrapError(ctx, "read lease", err)
	case left.GrantedTTL == 0:
		return 0, 0, ErrLeaseLost
	}
	return time.Duration(left.GrantedTTL-left.TTL) * time.Second, time.Duration(left.GrantedTTL) * time.Second, nil
}

// RevokeLease revokes a lease, even if the caller's context has ended. If that fails, the lease
// expires.
func (c *Client) RevokeLease(ctx context.Context, id clientv3.LeaseID) {
	if id == clientv3.NoLease {
		return
	}
	ctx, cancel := c.CallContext(context.WithoutCancel(ctx))
	defer cancel()
	if _, err := c.client.Revoke(ctx, id); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		c.opts.Logger.Debug("could not revoke a lease; it will expire", "lease", int64(id), "error", err)
	}
}

// WholeSeconds rounds a lease's duration up to seconds.
func WholeSeconds(d time.Duration) int64 {
	return int64((d + time.Second - 1) / time.Second)
}

// SharedLease is a lease for many short-lived keys, so that each key does not need its own lease.
// It is valid for twice the keys' lifetime, and is used for new keys during the first half.
type SharedLease struct {
	client   *Client
	lifetime time.Duration

	mu    sync.Mutex
	id    clientv3.LeaseID
	since time.Time
}

// NewSharedLease returns a lease for keys that must last for at least this lifetime.
func (c *Client) NewSharedLease(lifetime time.Duration) *SharedLease {
	l := &SharedLease{client: c, lifetime: lifetime}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shared = append(c.shared, l)
	return l
}

// ID returns the lease to which a new key is attached, and grants a new lease if necessary.
func (l *SharedLease) ID(ctx context.Context) (clientv3.LeaseID, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.id != 0 && time.Since(l.since) < l.lifetime {
		return l.id, nil
	}
	id, _, err := l.client.GrantLease(ctx, 2*l.lifetime)
	if err != nil {
		return 0, err
	}
	l.id, l.since = id, time.Now()
	return id, nil
}

// DropSharedLeases makes later writes use new shared leases. Call it whenever etcd may have lost
// leases, as after a restore.
func (c *Client) DropSharedLeases() {
	c.mu.Lock()
	shared := c.shared
	c.mu.Unlock()
	for _, l := range shared {
		l.mu.Lock()
		l.id = 0
		l.mu.Unlock()
	}
}

// TimeLeft returns the time until a lease expires, in whole seconds. It is negative for a lease that has expired.
func (c *Client) TimeLeft(ctx context.Context, id clientv3.LeaseID) (time.Duration, error) {
	left, err := c.client.TimeToLive(ctx, id)
	if err != nil {
		return 0, err
	}
	return time.Duration(left.TTL) * time.Second, nil
}
