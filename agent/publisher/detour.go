package publisher

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// A proxy that can't reach a gateway connects through another agent's proxy. Either the network
// between the two hosts has failed, or this proxy has no API and does not know that the gateway has moved.

const (
	maxDetours = 4 // peers that are tried at once
	greetTime  = 2 * time.Second
	detourTime = directTime + 3*time.Second/2
)

// detour connects through any peer but one.
func (t target) detour(ctx context.Context, except string) (*nbdproxy.Upstream, error) {
	t.mu.Lock()
	route, err := t.find()
	peers := somePeers(t.peers, route.DaemonID, except)
	t.mu.Unlock()
	if err != nil {
		return nil, err
	}
	ways := make([]nbdproxy.Way, len(peers))
	for i, p := range peers {
		ways[i] = func(ctx context.Context) (*nbdproxy.Upstream, error) { return t.through(ctx, p) }
	}
	u, errs := nbdproxy.First(ctx, 0, ways...)
	if u != nil {
		return u, nil
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	confirmed := errors.Is(errors.Join(errs...), nbdproxy.ErrUnreached) // so the fault is not this host's
	if route.Gateway != nil {
		t.complain(ctx, &route, confirmed)
	}
	third := slices.ContainsFunc(peers, func(p openapi.ProxyPeer) bool { return p.DaemonID != route.DaemonID })
	if third && t.metPeer.Load() && !confirmed && !isRefusal(errors.Join(errs...)) {
		return nil, nbdproxy.ErrIsolated
	}
	return nil, errors.Join(errors.New("no other proxy reaches the gateway"), errors.Join(errs...))
}

// somePeers includes the agent that runs the gateway.
func somePeers(all []openapi.ProxyPeer, host, except string) []openapi.ProxyPeer {
	all = slices.DeleteFunc(slices.Clone(all), func(p openapi.ProxyPeer) bool { return p.DaemonID == except })
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if i := slices.IndexFunc(all, func(p openapi.ProxyPeer) bool { return p.DaemonID == host }); i >= 0 {
		all[0], all[i] = all[i], all[0]
	}
	return all[:min(len(all), maxDetours)]
}

func (t target) through(ctx context.Context, p openapi.ProxyPeer) (*nbdproxy.Upstream, error) {
	ctx, cancel := context.WithTimeout(ctx, detourTime)
	defer cancel()
	return t.connect(ctx, true, func(ctx context.Context, _ *openapi.ProxyRoute) (*nbdproxy.Upstream, error) {
		u, err := t.dialPeer(ctx, p, t.client)
		if err != nil {
			return nil, err
		}
		u.Again = func(ctx context.Context) (*nbdproxy.Upstream, error) { return t.through(ctx, p) }
		u.Elsewhere = func(ctx context.Context) (*nbdproxy.Upstream, error) { return t.anyWayBut(ctx, p) }
		return u, u.Reach(ctx, t.volume)
	})
}

func (r *routes) dialPeer(ctx context.Context, p openapi.ProxyPeer, c nbdproxy.Client) (*nbdproxy.Upstream, error) {
	var config *tls.Config
	if r.tls != nil {
		config = r.tls.ClientOf(identity.RoleDaemon, p.DaemonID)
	}
	conn, err := (&net.Dialer{Timeout: greetTime}).DialContext(ctx, "tcp", p.Address)
	if err != nil {
		return nil, err
	}
	u, err := nbdproxy.Greet(ctx, conn)
	if err == nil {
		err = u.Relay(ctx, config, c)
	}
	if err == nil || isRefusal(err) { // a refusal is an answer, too
		r.metPeer.Store(true)
	}
	return u, err
}

func isRefusal(err error) bool { return errors.As(err, new(nbdproxy.Refusal)) }

// meetPeer returns when a peer has answered, or ctx ends. Until then, silent peers are no sign that
// this agent is isolated: a firewall may keep the proxies apart.
func (r *routes) meetPeer(ctx context.Context, log *slog.Logger) {
	warnings := rate.Sometimes{Interval: time.Hour}
	for pauses := wait.Backoff(2*time.Second, time.Minute); !r.metPeer.Load() && ctx.Err() == nil; {
		r.mu.Lock()
		peers, changed, needless := somePeers(r.peers, "", ""), r.changed, len(r.peers) == 0 || len(r.byName) == 0
		r.mu.Unlock()
		if needless {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		u, err := r.dialPeer(ctx, peers[0], nbdproxy.Client{Name: r.daemonID})
		switch pause := pauses.NextBackOff(); {
		case err == nil:
			u.End()
		case pause == time.Minute && !isRefusal(err) && ctx.Err() == nil:
			warnings.Do(func() {
				log.Warn("can't reach the other agents' proxies, which a partition needs; open their NBD ports to this host", "err", err)
			})
			fallthrough
		default:
			_ = wait.Sleep(ctx, pause)
		}
	}
}

func (t target) anyWayBut(ctx context.Context, p openapi.ProxyPeer) (*nbdproxy.Upstream, error) {
	u, errs := nbdproxy.First(ctx, 0, t.direct, func(ctx context.Context) (*nbdproxy.Upstream, error) { return t.detour(ctx, p.DaemonID) })
	return u, errors.Join(errs...)
}
