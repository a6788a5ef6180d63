package store

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/published/roster"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// Proxy is an agent that accepts NBD clients, and runs gateways.
type Proxy = schema.Proxy

// unregisteredWait is how long AnnounceProxy holds the request of a daemon that has no lease.
const unregisteredWait = 500 * time.Millisecond

// AnnounceProxy records a proxy for as long as its daemon's lease lasts. It returns all routes when their version differs from
// known, or only the version when wait ends.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignDaemon; ErrUnavailable.
func (s *Store) AnnounceProxy(ctx, wait context.Context, daemonID string, p Proxy, known string) (version string, routes []*Route, err error) {
	if _, _, err := net.SplitHostPort(p.Address); err != nil || !roster.IsName(p.Address) {
		return "", nil, invalid("proxy.address", "must be HOST:PORT, not %q", clip(p.Address))
	}
	if err := s.checkRegistered(ctx, daemonID); err != nil {
		return "", nil, err
	}
	lease, err := s.recordProxy(ctx, daemonID, p)
	if err != nil {
		return "", nil, err
	}
	if lease == 0 {
		var cancel context.CancelFunc
		wait, cancel = context.WithTimeout(wait, unregisteredWait)
		defer cancel()
	}
	s.view.awaitSnapshots(wait, allRoutes, func(t *tables, _ *volumeRow) bool {
		if version = t.routesVersion(); version != known {
			routes = slices.Collect(maps.Values(t.routes))
		}
		row, _ := t.proxies.Get(daemonID)
		return version != known || lease != 0 && row.lease != lease
	})
	return version, routes, nil
}

// recordProxy returns the daemon's lease, or 0 if it has none.
func (s *Store) recordProxy(ctx context.Context, daemonID string, p Proxy) (lease clientv3.LeaseID, err error) {
	s.view.mu.RLock()
	if d := s.view.t.daemons[daemonID]; d != nil && d.live != nil {
		lease = d.live.lease
	}
	row, _ := s.view.t.proxies.Get(daemonID)
	s.view.mu.RUnlock()
	if lease == 0 || row.lease == lease && schema.Encode(row.Proxy) == schema.Encode(p) {
		return lease, nil
	}
	tx := s.db.Begin()
	tx.Put(schema.PrefixProxies+daemonID, schema.ProxyRecord{Header: schema.NewHeader(), Proxy: p}, clientv3.WithLease(lease))
	err = tx.Commit(ctx)
	if errors.Is(err, etcd.ErrLeaseLost) {
		return 0, nil
	}
	return lease, err
}

// awaitFirstProxy returns at once if the cluster has a proxy, or no agent has just registered. Such an agent may be about to announce its proxy.
func (s *Store) awaitFirstProxy(wait <-chan struct{}) {
	if s.view.Proxies() > 0 || !s.view.hasNewDaemons() {
		return
	}
	for s.view.Proxies() == 0 {
		select {
		case <-time.After(tendPublicationsEvery):
		case <-wait:
			return
		}
	}
}

func (v *View) hasNewDaemons() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, d := range v.t.daemons {
		if d.isNew() {
			return true
		}
	}
	return false
}

// isNew reports whether a daemon has got its lease only a moment ago.
func (d *daemonRow) isNew() bool {
	return d != nil && d.live != nil && time.Since(d.upAt) < gatewayPatience
}
