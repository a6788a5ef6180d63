package publisher

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/hop"
	"github.com/gravenio/graven/internal/nbdproxy"
	"github.com/gravenio/graven/openapi"
)

// newsTime is how long a client waits for a volume that this agent may not have heard of yet.
const newsTime = 500 * time.Millisecond

// routes implements [nbdproxy.Volumes].
type routes struct {
	daemonID, sockets string

	mu      sync.Mutex
	byName  map[string]openapi.ProxyRoute // nil before the first answer; never changed
	changed chan struct{}                 // closed and replaced
	links   map[*link]bool
}

// link is a connection to a gateway, from before it is dialed.
type link struct {
	route  openapi.ProxyRoute
	client nbdproxy.Client
	cut    context.CancelFunc
}

func newRoutes(daemonID, sockets string) *routes {
	return &routes{daemonID: daemonID, sockets: sockets, changed: make(chan struct{}), links: map[*link]bool{}}
}

func (r *routes) socketOf(entryID string) string {
	return filepath.Join(r.sockets, fmt.Sprintf("%.8x", sha256.Sum256([]byte(entryID))))
}

func mayOpen(route *openapi.ProxyRoute, c nbdproxy.Client) bool {
	return c.Principal.Owns(route.Owner, route.Groups)
}

// set also ends the connections to former gateways, since a host that has lost its power closes none.
func (r *routes) set(all []openapi.ProxyRoute) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byName = make(map[string]openapi.ProxyRoute, len(all))
	for _, route := range all {
		r.byName[route.Volume] = route
	}
	for l := range r.links {
		now, ok := r.byName[l.route.Volume]
		if ok && (!mayOpen(&now, l.client) || now.Gateway != nil && now.Gateway.Epoch > l.route.Gateway.Epoch) {
			l.cut()
		}
	}
	close(r.changed)
	r.changed = make(chan struct{})
}

func (r *routes) now() (map[string]openapi.ProxyRoute, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byName, r.changed
}

// List implements [nbdproxy.Volumes].
func (r *routes) List(c nbdproxy.Client) (names []string) {
	all, _ := r.now()
	for name, route := range all {
		if mayOpen(&route, c) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Dial implements [nbdproxy.Volumes].
func (r *routes) Dial(ctx context.Context, volume string, c nbdproxy.Client) (u *nbdproxy.Upstream, err error) {
	for begun := time.Now(); ; {
		all, changed := r.now()
		switch route, ok := all[volume]; {
		case all == nil:
			err = errors.New("this agent has not reached the control plane since its start")
		case !ok:
			if err = fmt.Errorf("no volume %.80q is published: name a volume as the export, after `graven volume publish`", volume); time.Since(begun) > newsTime {
				return nil, err
			}
		case !mayOpen(&route, c):
			return nil, nbdproxy.Refusal(fmt.Sprintf("%s may not use volume %s: that needs the role client as its owner or in one of its groups; see `graven volume set --group`", c.Principal, volume))
		case route.Gateway == nil:
			err = fmt.Errorf("volume %s has no gateway yet: see `graven volume show %[1]s`", volume)
		default:
			if u, err = r.connect(ctx, route, c, changed); err == nil {
				return u, nil
			}
			err = fmt.Errorf("the gateway of volume %s on agent %s can't be reached: %w", volume, route.DaemonID, err)
		}
		select {
		case <-changed:
		case <-time.After(retryPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// connect dials a route, which is current unless changed is closed.
func (r *routes) connect(ctx context.Context, route openapi.ProxyRoute, c nbdproxy.Client, changed <-chan struct{}) (u *nbdproxy.Upstream, err error) {
	linked, cut := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cut)()
	l := &link{route, c, cut}
	r.mu.Lock()
	if r.links[l] = true; changed != r.changed {
		cut()
	}
	r.mu.Unlock()
	context.AfterFunc(linked, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.links, l)
	})
	network, address, key := "tcp", route.Gateway.Address, route.Gateway.Key
	if route.DaemonID == r.daemonID {
		network, address, key = "unix", r.socketOf(route.EntryID), ""
	}
	conn, err := hop.Dial(linked, network, address, key, hop.Hello{Secret: route.Gateway.Secret, Client: c.Name, Address: c.Address})
	if err == nil {
		u, err = nbdproxy.Greet(linked, conn)
	}
	if err != nil {
		cut()
		return nil, err
	}
	context.AfterFunc(linked, func() { _ = conn.Close() })
	u.Closed = cut
	return u, nil
}
