package publications

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// unregisteredWait is how long AnnounceProxy holds the request of a daemon that has no lease.
const unregisteredWait = 500 * time.Millisecond

// AnnounceProxy records a proxy for as long as its daemon's lease lasts.
func (s *Service) AnnounceProxy(
	ctx, wait context.Context, daemonID string, p schema.Proxy, known string,
) (version string, routes []*Route, err error) {
	if _, _, err := net.SplitHostPort(p.Address); err != nil || !roster.IsName(p.Address) {
		return "", nil, refuse.Invalid("proxy.address", "must be HOST:PORT, not %q", refuse.Clip(p.Address))
	}
	if _, err := netip.ParseAddrPort(p.NVMe); p.NVMe != "" && err != nil {
		return "", nil, refuse.Invalid("nvme.address", "must be an IP address and a port, not %q", refuse.Clip(p.NVMe))
	}
	if err := s.checkRegistered(ctx, daemonID); err != nil {
		return "", nil, err
	}
	if err := s.view.Fresh(); err != nil && known != "" { // the agent would take its routes for current, and stay here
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
	s.view.AwaitChange(wait, allRoutes, func(_ *view.VolumeRow) bool {
		if version = s.view.t.routesVersion(); version != known {
			routes = s.view.t.withPortals()
		}
		row, _ := s.view.t.proxies.Get(daemonID)
		return version != known || lease != 0 && row.lease != lease
	})
	return version, routes, nil
}

// recordProxy returns the daemon's lease, or 0 if it has none.
func (s *Service) recordProxy(
	ctx context.Context, daemonID string, p schema.Proxy,
) (lease clientv3.LeaseID, err error) {
	s.view.RLock()
	if d := s.view.t.Daemons[daemonID]; d != nil && d.Live != nil {
		lease = d.Live.Lease
	}
	row, _ := s.view.t.proxies.Get(daemonID)
	s.view.RUnlock()
	if lease == 0 || row.lease == lease && schema.Encode(row.Proxy) == schema.Encode(p) {
		return lease, nil
	}
	tx := s.DB.Begin()
	tx.Put(schema.PrefixProxies+daemonID, schema.ProxyRecord{Header: schema.NewHeader(), Proxy: p},
		clientv3.WithLease(lease))
	err = tx.Commit(ctx)
	if errors.Is(err, etcd.ErrLeaseLost) {
		return 0, nil
	}
	return lease, err
}

// awaitFirstProxy returns at once if the cluster has a proxy, or no agent has just registered. Such an agent may be about to announce its proxy.
func (s *Service) awaitFirstProxy(wait <-chan struct{}) {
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
	v.RLock()
	defer v.RUnlock()
	for _, d := range v.t.Daemons {
		if isNew(d) {
			return true
		}
	}
	return false
}

// isNew reports whether a daemon has got its lease only a moment ago.
func isNew(d *view.DaemonRow) bool {
	return d != nil && d.Live != nil && time.Since(d.UpAt) < gatewayPatience
}
