package publications

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/schema"
)

// allRoutes is the subject under which calls wait for a change of the routes.
const allRoutes = schema.TableProxies

// shownProxies bounds Publication.Proxies.
const shownProxies = 8

// Route is what proxies know of a published volume. It is never changed.
type Route struct {
	VolumeID, Volume  string
	DaemonID, EntryID string // "" after a restore of etcd
	Gateway           schema.HostedGateway
	Owner             string
	Groups            []string

	// These are only for volumes with mappings.
	Mappings []roster.Mapping `json:",omitempty"`
	Size     int64            `json:",omitempty"`
	Portals  []string         `json:",omitempty"` // set only by AnnounceProxy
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
	Proxies []schema.Proxy
}

type proxyRow struct {
	schema.Proxy
	lease clientv3.LeaseID
}

// NoteRoute updates a volume's route after a change of its records.
func (t *Table) NoteRoute(id string) {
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
	t.Wake(allRoutes)
}

// Peer is a proxy, as the other proxies know it.
type Peer struct{ DaemonID, Address string }

func (t *Table) peers() (all []Peer) {
	t.proxies.Scan(func(daemonID string, row proxyRow) bool {
		all = append(all, Peer{daemonID, row.Address})
		return true
	})
	return all
}

// Peers returns all proxies.
func (v *View) Peers() []Peer {
	v.RLock()
	defer v.RUnlock()
	return v.t.peers()
}

func (t *Table) noteProxies() {
	text := schema.Encode(t.peers())
	for _, p := range t.targets() {
		text += fmt.Sprint(p)
	}
	sum := sha256.Sum256([]byte(text))
	copy(t.peersSum[:], sum[:])
	t.Wake(allRoutes)
}

// NoteDaemon updates the portals after a change of a daemon's record.
func (t *Table) NoteDaemon(id string) {
	if row, _ := t.proxies.Get(id); row.NVMe != "" {
		t.noteProxies()
	}
}

// routesVersion changes with the routes, and with the peers if there is a route.
func (t *Table) routesVersion() string {
	sum := t.routesSum
	if len(t.routes) > 0 {
		subtle.XORBytes(sum[:], sum[:], t.peersSum[:])
	}
	return hex.EncodeToString(sum[:])
}

// NoteAllRoutes updates the routes in a new cluster generation.
func (t *Table) NoteAllRoutes() {
	for _, id := range slices.Collect(maps.Keys(t.routes)) {
		t.NoteRoute(id)
	}
}

func (t *Table) routeOf(id string) *Route {
	v := t.Volumes[id]
	if v == nil || v.Rec == nil || v.Hosts == nil || v.Hosts.Publication == nil || t.Logs[v.Rec.LogID] == nil {
		return nil
	}
	p, l := v.Hosts.Publication, t.Logs[v.Rec.LogID].Rec
	r := &Route{VolumeID: id, Volume: v.Rec.Name, Owner: l.Owner, Groups: l.Groups}
	if all := v.Hosts.Roster.Mappings; len(all) > 0 {
		r.Mappings, r.Size = all, v.Rec.SizeBytes
	}
	if v.Hosts.Generation >= t.Generation {
		r.DaemonID, r.EntryID, r.Gateway = p.DaemonID, p.EntryID, p.Gateway
	}
	return r
}

// Route returns the zero value unless the volume is published.
func (v *View) Route(volumeID string) Route {
	v.RLock()
	defer v.RUnlock()
	return *cmp.Or(v.t.routes[volumeID], &Route{})
}

// isHosted reports whether the announced gateway of a published volume has the log's lease.
func (t *Table) isHosted(id string) bool {
	w := t.Logs[t.Volumes[id].Rec.LogID].Writer
	return w != nil && w.Rec.Epoch == t.routes[id].Gateway.Epoch
}

// PublicationOf returns the public form of a publication, or nil.
func (t *Table) PublicationOf(id string) *Publication {
	if t.routes[id] == nil {
		return nil
	}
	p := t.Volumes[id].Hosts.Publication
	out := &Publication{Since: p.Since, Stopping: p.Stopping, DaemonID: t.routes[id].DaemonID}
	out.Stays = t.InMaintenance(out.DaemonID) && !t.canLeaveMaintenance(id, p)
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

// ClientsOf returns the clients of a volume that is or was published, or nil.
func (t *Table) ClientsOf(id string) *Clients {
	rec := t.Volumes[id].Hosts
	if rec == nil || rec.Publication == nil && !rec.Roster.Shared && rec.Roster.Len() == 0 {
		return nil
	}
	out := &Clients{Roster: rec.Roster}
	if t.routes[id] != nil && t.isHosted(id) {
		out.Connections = rec.Publication.Connections
	}
	t.addPaths(id, out)
	return out
}

// Proxies returns how many agents accept NBD clients.
func (v *View) Proxies() int {
	v.RLock()
	defer v.RUnlock()
	return v.t.proxies.Len()
}

// SetProxy records a daemon's proxy, or for nil its end.
func (t *Table) SetProxy(daemonID string, rec *schema.ProxyRecord, lease clientv3.LeaseID) {
	if t.proxies.Delete(daemonID); rec != nil {
		t.proxies.Set(daemonID, proxyRow{rec.Proxy, lease})
	}
	t.noteProxies()
}

// RouteTo returns nil unless the volume is published.
func (t *Table) RouteTo(volumeID string) *Route { return t.routes[volumeID] }
