package store

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/tidwall/btree"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

// allRoutes is the key under which awaitSnapshots waits for a change of the routes.
const allRoutes = schema.TableProxies

// shownProxies bounds Publication.Proxies.
const shownProxies = 8

// Route is what proxies know of a published volume. It is never changed.
type Route struct {
	VolumeID, Volume  string
	DaemonID, EntryID string // "" after a restore of etcd
	Gateway           HostedGateway
	Owner             string
	Groups            []string
}

// Publication says how a published volume is served.
type Publication struct {
	Since             time.Time
	Serving, Stopping bool
	DaemonID          string
	// Problem says why the volume has no gateway; "" while a gateway is starting as usual.
	Problem string
	// Stays says that the gateway is on a daemon in maintenance, and that no other agent can run it.
	Stays   bool
	Proxies []Proxy
}

type publicationTables struct {
	proxies   btree.Map[string, proxyRow] // by daemon ID
	routes    map[string]*Route           // by volume ID
	routesSum [16]byte                    // the XOR of their hashes, so all servers have the same
	peersSum  [16]byte                    // the hash of the proxies' addresses
	hosted    map[string]int              // how many routes name each daemon
}

type proxyRow struct {
	Proxy
	lease clientv3.LeaseID
}

// noteRoute updates a volume's route after a change of its records.
func (t *tables) noteRoute(id string) {
	before, now := t.routes[id], t.routeOf(id)
	if reflect.DeepEqual(before, now) {
		return
	}
	if t.routes == nil {
		t.routes, t.hosted = map[string]*Route{}, map[string]int{}
	}
	count := func(r *Route, n int) {
		sum := sha256.Sum256([]byte(schema.Encode(r)))
		subtle.XORBytes(t.routesSum[:], t.routesSum[:], sum[:])
		if t.hosted[r.DaemonID] += n; t.hosted[r.DaemonID] == 0 {
			delete(t.hosted, r.DaemonID)
		}
	}
	if delete(t.routes, id); before != nil {
		count(before, -1)
	}
	if now != nil {
		t.routes[id] = now
		count(now, 1)
	}
	t.snapshotsChanged(allRoutes)
}

// Peer is a proxy, as the other proxies know it.
type Peer struct{ DaemonID, Address string }

func (t *tables) peers() (all []Peer) {
	t.proxies.Scan(func(daemonID string, row proxyRow) bool {
		all = append(all, Peer{daemonID, row.Address})
		return true
	})
	return all
}

// Peers returns all proxies.
func (v *View) Peers() []Peer {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.peers()
}

func (t *tables) noteProxies() {
	sum := sha256.Sum256([]byte(schema.Encode(t.peers())))
	copy(t.peersSum[:], sum[:])
	t.snapshotsChanged(allRoutes)
}

// routesVersion changes with the routes, and with the peers if there is a route.
func (t *tables) routesVersion() string {
	sum := t.routesSum
	if len(t.routes) > 0 {
		subtle.XORBytes(sum[:], sum[:], t.peersSum[:])
	}
	return hex.EncodeToString(sum[:])
}

func (t *tables) noteAllRoutes() {
	for _, id := range slices.Collect(maps.Keys(t.routes)) {
		t.noteRoute(id)
	}
}

func (t *tables) routeOf(id string) *Route {
	v := t.volumes[id]
	if v == nil || v.rec == nil || v.hosts == nil || v.hosts.Publication == nil || t.logs[v.rec.LogID] == nil {
		return nil
	}
	p, l := v.hosts.Publication, t.logs[v.rec.LogID].rec
	r := &Route{VolumeID: id, Volume: v.rec.Name, Owner: l.Owner, Groups: l.Groups}
	if v.hosts.Generation >= t.generation {
		r.DaemonID, r.EntryID, r.Gateway = p.DaemonID, p.EntryID, p.Gateway
	}
	return r
}

func (v *View) route(volumeID string) Route {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return *cmp.Or(v.t.routes[volumeID], &Route{})
}

// isHosted reports whether the announced gateway of a published volume has the log's lease.
func (t *tables) isHosted(id string) bool {
	w := t.logs[t.volumes[id].rec.LogID].writer
	return w != nil && w.rec.Epoch == t.routes[id].Gateway.Epoch
}

func (t *tables) publicationOf(id string) *Publication {
	if t.routes[id] == nil {
		return nil
	}
	p := t.volumes[id].hosts.Publication
	out := &Publication{Since: p.Since, Stopping: p.Stopping, DaemonID: t.routes[id].DaemonID}
	out.Stays = t.inMaintenance(out.DaemonID) && !t.canLeaveMaintenance(id, p)
	own, present := t.proxies.Get(out.DaemonID)
	if present {
		out.Proxies = append(out.Proxies, own.Proxy)
	}
	if out.Serving = present && t.isHosted(id) && p.Trouble == ""; !out.Serving && !p.Stopping {
		why, _ := t.whyGatewayMoves(id)
		out.Problem = cmp.Or(why, p.Error)
	}
	t.proxies.Scan(func(daemonID string, row proxyRow) bool {
		if daemonID != out.DaemonID {
			out.Proxies = append(out.Proxies, row.Proxy)
		}
		return len(out.Proxies) < shownProxies
	})
	return out
}

func (t *tables) clientsOf(id string) *Clients {
	rec := t.volumes[id].hosts
	if rec == nil || rec.Publication == nil && !rec.Roster.Shared && rec.Roster.Len() == 0 {
		return nil
	}
	out := &Clients{Roster: rec.Roster}
	if t.routes[id] != nil && t.isHosted(id) {
		out.Connections = rec.Publication.Connections
	}
	return out
}

// Proxies returns how many agents accept NBD clients.
func (v *View) Proxies() int {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.proxies.Len()
}
