package publisher

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/gatewayconn"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

const (
	// newsTime is how long a client waits for a volume that this agent may not have heard of yet.
	newsTime   = 500 * time.Millisecond
	directTime = 3 * time.Second
	// detourAfter is how long a route has to fail before peers are tried. A gateway restarts sooner.
	detourAfter = 2 * time.Second
)

// target is a volume, as one client asks for it.
type target struct {
	*routes
	volume string
	client nbdproxy.Client
}

// errUnknown and errUninformed say why a volume has no route.
var (
	errUnknown    = errors.New("name a volume as the export, after `graven volume publish`")
	errUninformed = errors.New("this agent has not reached the control plane since its start")
)

// Dial implements [nbdproxy.Volumes].
func (r *routes) Dial(ctx context.Context, volume string, c nbdproxy.Client) (*nbdproxy.Upstream, error) {
	t, begun := target{r, volume, c}, time.Now()
	for tried, detourAt := int64(0), begun.Add(detourAfter); ; {
		epoch, changed := t.epoch()
		if epoch != tried {
			tried, detourAt = epoch, time.Now().Add(detourAfter)
		}
		u, err := t.direct(ctx)
		unknown := errors.Is(err, errUnknown)
		if err == nil || c.Relayed || isRefusal(err) || unknown && time.Since(begun) > newsTime {
			return u, err
		}
		if !unknown && time.Now().After(detourAt) {
			u, why := t.detourDuring(ctx, epoch)
			if why == nil {
				return u, nil
			} else if errors.Is(why, nbdproxy.ErrIsolated) {
				return nil, fmt.Errorf("%w: %w", why, err)
			}
			detourAt = time.Now().Add(detourAfter / 2)
		}
		select {
		case <-changed:
		case <-time.After(retryPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// epoch returns that of the route's gateway, or 0.
func (t target) epoch() (_ int64, changed <-chan struct{}) {
	all, changed := t.now()
	if g := all[t.volume].Gateway; g != nil {
		return g.Epoch, changed
	}
	return 0, changed
}

// detourDuring gives the detour up when the route names another gateway.
func (t target) detourDuring(ctx context.Context, epoch int64) (*nbdproxy.Upstream, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer wait.Background(ctx, func(ctx context.Context) {
		defer cancel()
		for now, changed := t.epoch(); now == epoch && ctx.Err() == nil; now, changed = t.epoch() {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	})()
	return t.detour(ctx, "")
}

// find returns the volume's route if the client may use it. It needs the lock.
func (t target) find() (openapi.ProxyRoute, error) {
	switch route, ok := t.byName[t.volume]; {
	case t.byName == nil:
		return route, errUninformed
	case !ok:
		return route, fmt.Errorf("no volume %.80q is published: %w", t.volume, errUnknown)
	case !mayOpen(&route, t.client):
		return route, nbdproxy.Refusal(fmt.Sprintf("%s may not use volume %s: that needs the role client as its owner or in one of its groups; see `graven volume set --group`", t.client.Principal, t.volume))
	default:
		return route, nil
	}
}

// connect makes a connection that ends when new routes outdate it. dial's context then ends, too.
func (t target) connect(ctx context.Context, viaPeer bool, dial func(context.Context, *openapi.ProxyRoute) (*nbdproxy.Upstream, error)) (*nbdproxy.Upstream, error) {
	linked, cut := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cut)()
	t.mu.Lock()
	route, err := t.find()
	if viaPeer { // which knows better where the gateway is
		route.Gateway = nil
	}
	l := &link{route, t.client, cut}
	if err == nil {
		t.links[l] = true
	}
	t.mu.Unlock()
	context.AfterFunc(linked, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.links, l)
	})
	var u *nbdproxy.Upstream
	if err == nil {
		u, err = dial(linked, &route)
	}
	if err != nil {
		cut()
		return nil, err
	}
	context.AfterFunc(linked, func() { _ = u.Close() })
	u.Closed = cut
	return u, nil
}

// direct connects to the gateway that the present route names.
func (t target) direct(ctx context.Context) (*nbdproxy.Upstream, error) {
	ctx, cancel := context.WithTimeout(ctx, directTime)
	defer cancel()
	return t.connect(ctx, false, func(ctx context.Context, route *openapi.ProxyRoute) (*nbdproxy.Upstream, error) {
		if route.Gateway == nil {
			return nil, fmt.Errorf("volume %s has no gateway yet: see `graven volume show %[1]s`", t.volume)
		}
		u, err := t.dialGateway(ctx, route)
		if err != nil {
			return nil, fmt.Errorf("the gateway of volume %s on agent %s can't be reached: %w", t.volume, route.DaemonID, err)
		}
		if u.Again = t.direct; !t.client.Relayed {
			u.Elsewhere = func(ctx context.Context) (*nbdproxy.Upstream, error) { return t.detour(ctx, "") }
		}
		return u, nil
	})
}

func (t target) dialGateway(ctx context.Context, route *openapi.ProxyRoute) (*nbdproxy.Upstream, error) {
	network, address, key := "tcp", route.Gateway.Address, route.Gateway.Key
	if route.DaemonID == t.daemonID {
		network, address, key = "unix", t.socketOf(route.EntryID), ""
	}
	conn, err := gatewayconn.Dial(ctx, network, address, key, t.tls,
		gatewayconn.Hello{Secret: route.Gateway.Secret, Client: t.client.Name, Address: t.client.Address})
	if err != nil {
		return nil, err
	}
	u, err := nbdproxy.Greet(ctx, conn)
	if err == nil && network == "tcp" {
		err = u.Reach(ctx, t.volume)
	}
	return u, err
}
