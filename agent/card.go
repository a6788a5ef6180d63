package agent

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/rdmaio/verbs"
)

// resolveTimeout limits a DNS lookup.
const resolveTimeout = 2 * time.Second

// tried is how many bytes of the pool a card registers in a test.
const tried = 4096

// usable is the RDMA card by which writers can write to the pool; zero for none.
type usable struct {
	at   netip.Addr
	name string
}

func (o *Options) laneHost(log *slog.Logger, posts *atomic.Uint64) *verbs.Host {
	return verbs.NewHost(verbs.HostOptions{Addr: o.RDMAAddr, Spin: o.RDMASpin, Cards: o.cards, Logger: log, Posts: posts})
}

// tryCard tests whether an RDMA card of this host can write to the pool, and logs the
// result.
func (a *Agent) tryCard(ctx context.Context, host *verbs.Host) usable {
	memory, err := a.pool.Lendable(tried)
	if err == nil {
		var u usable
		if u, err = a.opts.findCard(ctx, host, a.Addr().String(), memory); err == nil {
			a.log.Info("RDMA is available to writers", "card", u.name, "addr", u.at)
			if limit, limited := lockLimit(); limited && limit < uint64(a.pool.Free().Total) {
				a.log.Warn("logs larger than the locked-memory limit are written by TCP; "+raiseLock, "limit_bytes", limit)
			}
			return u
		}
	}
	a.log.Info("RDMA is not available; writers use TCP", "why", err)
	return usable{}
}

// findCard registers memory with a card: the one that RDMAAddr names, or the one that
// has the listener's address.
func (o *Options) findCard(ctx context.Context, host *verbs.Host, listener string, memory []byte) (usable, error) {
	all, err := o.cardAddrs(ctx, listener)
	if err != nil {
		return usable{}, err
	}
	return try(host, all, memory)
}

// try registers memory with the card of one of these addresses. There must be at least
// one.
func try(host *verbs.Host, all []netip.Addr, memory []byte) (usable, error) {
	var err error
	for _, at := range all {
		var name string
		if name, err = host.Check(at, memory); err == nil {
			return usable{at: at, name: name}, nil
		}
	}
	return usable{}, err
}

// cardAddrs returns the possible addresses of the card, at least one. listener is host:port.
func (o *Options) cardAddrs(ctx context.Context, listener string) ([]netip.Addr, error) {
	if o.RDMAAddr.IsValid() {
		return []netip.Addr{o.RDMAAddr}, nil
	}
	host, err := hostOf("Listen", listener)
	if err != nil {
		return nil, err
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		host, _, _ = splitAdvertise("Advertise", o.Advertise) // it was checked
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("agent: can't find the RDMA card's address; set --rdma-addr: %w", err)
	}
	for i := range all {
		all[i] = all[i].Unmap()
	}
	return all, nil
}
