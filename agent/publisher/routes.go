package publisher

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
	"github.com/gravenio/graven/volume/frontend/nvmetarget"
)

// routes implements [nbdproxy.Volumes].
type routes struct {
	daemonID, sockets string
	tls               *identity.TLS // nil without TLS
	// complain tells the control plane that there is no path to a route's gateway. confirmed says that a peer has failed, too.
	complain func(ctx context.Context, route *openapi.ProxyRoute, confirmed bool)
	expired  expired
	metPeer  atomic.Bool // another agent's proxy has answered at some time

	mu      sync.Mutex
	byName  map[string]openapi.ProxyRoute   // nil before the first answer; never changed
	names   map[string]string               // of the volumes, by ID
	byHost  map[string][]nvmetarget.Mapping // by the host's NQN; never changed
	peers   []openapi.ProxyPeer             // without this agent; never changed
	changed chan struct{}                   // closed and replaced
	links   map[*link]bool

	isListed bool // the control plane has named this agent among the peers
	lacksAPI bool // the newest request for the routes has failed
}

// link is a connection to a gateway, from before it is dialed. Its route has no gateway if it leads through a peer.
type link struct {
	route  openapi.ProxyRoute
	client nbdproxy.Client
	cut    context.CancelFunc
}

func (l *link) isOutdatedBy(now *openapi.ProxyRoute) bool {
	switch {
	case now.VolumeID != l.route.VolumeID: // a restored etcd may give the name to another volume
		return false
	case !mayOpen(now, l.client):
		return true
	}
	return l.route.Gateway != nil && now.Gateway != nil && now.Gateway.Epoch > l.route.Gateway.Epoch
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
func (r *routes) set(all []openapi.ProxyRoute, peers []openapi.ProxyPeer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peers = slices.DeleteFunc(peers, func(p openapi.ProxyPeer) bool { return p.DaemonID == r.daemonID })
	r.isListed = len(r.peers) < len(peers)
	r.byName = make(map[string]openapi.ProxyRoute, len(all))
	r.names, r.byHost = make(map[string]string, len(all)), mappingsByHost(all)
	for _, route := range all {
		r.byName[route.Volume], r.names[route.VolumeID] = route, route.Volume
	}
	for l := range r.links {
		now, ok := r.byName[l.route.Volume]
		if ok && l.isOutdatedBy(&now) {
			l.cut()
		}
	}
	r.tell()
}

// noteAnswer records how a request for the routes has ended.
func (r *routes) noteAnswer(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if lacksAPI := err != nil; lacksAPI != r.lacksAPI {
		r.lacksAPI = lacksAPI
		r.tell()
	}
}

// tell needs the mutex.
func (r *routes) tell() {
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
