package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// All servers move gateways, so that a lost leader does not delay clients. A wrong move costs only time: the next gateway fences the former one.

const (
	tendPublicationsEvery = 100 * time.Millisecond
	// gatewayPatience is how long a gateway stays that may still serve its clients, as after an outage of the control plane.
	gatewayPatience = 10 * time.Second
)

// whyGatewayMoves returns why a published volume needs another gateway, or "". With mayServe, its gateway may still be serving.
func (t *tables) whyGatewayMoves(id string) (why string, mayServe bool) {
	v := t.volumes[id]
	p, d := v.hosts.Publication, t.daemons[v.hosts.Publication.DaemonID]
	proxy, present := t.proxies.Get(p.DaemonID)
	switch agent := hostOfAgent(p.DaemonID); {
	case t.routes[id].EntryID == "":
		return "etcd was restored, and no gateway has reported since", true
	case !present || d == nil || d.rec == nil:
		return agent + " is down", t.connectedGateway(t.logs[v.rec.LogID].rec) != nil && t.hasRecentRegistrations(v.rec.LogID, d)
	case p.Gateway.Epoch > 0 && !t.isHosted(id):
		return "the gateway on " + agent + " has lost its lease", true
	case p.Stopping:
	case slices.Contains(p.Failed, p.DaemonID):
		return "the gateway fails on " + agent + ": " + p.Error, false
	case proxy.Gateways == 0:
		return agent + " gives its gateways up", false
	case d.rec.Draining:
		return agent + " is draining", false
	}
	return "", false
}

// hasRecentRegistrations reports whether an absent proxy's daemon is back, or the daemons of a log have lost their leases, too.
// Then the control plane has failed, and not that proxy's host.
func (t *tables) hasRecentRegistrations(logID string, absent *daemonRow) bool {
	if absent == nil || absent.live != nil || absent.downAt.IsZero() {
		return true
	}
	return slices.ContainsFunc(t.logs[logID].rec.Replicas, func(r schema.ReplicaRecord) bool { return t.daemons[r.DaemonID].isNew() })
}

// gatewayHost returns the best agent for a volume's gateway, or "". It prefers agents with a copy and a replica, then those with few gateways.
func (t *tables) gatewayHost(id string, except []string) (best string) {
	v := t.volumes[id].rec
	var stores []string
	for _, st := range v.Stores {
		if st.URL != ClusterStore {
			stores = append(stores, st.URL)
		}
	}
	near := map[string]int{}
	for _, daemonID := range t.holdersOfVolume(id) {
		near[daemonID] += 2
	}
	for _, r := range t.logs[v.LogID].rec.Replicas {
		near[r.DaemonID]++
	}
	t.proxies.Scan(func(daemonID string, p proxyRow) bool {
		d := t.daemons[daemonID]
		able := d != nil && d.rec != nil && d.state() == DaemonUp && t.hosted[daemonID] < p.Gateways && reachesAll(p.Stores, stores) && !slices.Contains(except, daemonID)
		if able && (best == "" || cmp.Or(near[best]-near[daemonID], t.hosted[daemonID]-t.hosted[best]) < 0) {
			best = daemonID
		}
		return true
	})
	return best
}

// firstGatewayHost is gatewayHost for a new publication.
func (v *View) firstGatewayHost(id string) (daemonID string, _ error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	vol, ok := v.t.volumeWithoutCopies(id)
	if !ok {
		return "", fmt.Errorf("volume %s: %w", id, ErrNotFound)
	}
	if err := v.t.requireSpreadLevel(); err != nil {
		return "", err
	}
	var why string
	switch daemonID = v.t.gatewayHost(id, nil); {
	case vol.Import != nil:
		why = "its import is unfinished"
	case len(v.t.routes) >= MaxPublications:
		why = fmt.Sprintf("%d volumes are published, which is the maximum", MaxPublications)
	case v.t.proxies.Len() == 0:
		why = "no agent accepts NBD clients: start agents with --nbd-listen"
	case daemonID == "" && vol.Stores[0].URL != ClusterStore:
		why = "no agent can run its gateway: that needs --nbd-listen, its store in --job-store, and room within --gateways"
	case daemonID == "":
		why = "all agents with --nbd-listen are draining, or run as many gateways as --gateways allows"
	default:
		return daemonID, nil
	}
	return "", &messageError{ErrConflict, fmt.Sprintf("volume %s can't be published: %s", vol.Name, why)}
}

// gatewayMove is a decision by the view.
type gatewayMove struct {
	from     *schema.HostsRecord
	to, why  string // to is "" if the publication ends
	mayServe bool
}

// gatewayMove returns nil if a gateway stays, or has to for now.
func (v *View) gatewayMove(id string) *gatewayMove {
	v.mu.RLock()
	defer v.mu.RUnlock()
	t := v.t
	if t.routes[id] == nil {
		return nil
	}
	m, l := &gatewayMove{from: t.volumes[id].hosts}, t.logs[t.volumes[id].rec.LogID]
	if m.why, m.mayServe = t.whyGatewayMoves(id); m.why == "" {
		return nil
	}
	p := m.from.Publication
	switch {
	case t.routes[id].EntryID == "" && (l.writer != nil || t.connectedGateway(l.rec) != nil): // the volume may have been unpublished after the backup
		return nil
	case p.Stopping:
		return m
	case len(t.promises(l.rec, t.generation).silent) >= l.rec.AckQuorum: // no gateway could open the log
		return nil
	}
	if m.to = cmp.Or(t.gatewayHost(id, append([]string{p.DaemonID}, p.Failed...)), t.gatewayHost(id, p.Failed)); m.to == "" && !t.offersGateways(p.DaemonID) {
		m.to = t.gatewayHost(id, nil)
	}
	if m.to == "" {
		return nil
	}
	return m
}

func (t *tables) offersGateways(daemonID string) bool {
	p, _ := t.proxies.Get(daemonID)
	return p.Gateways > 0
}

// tendPublications gives gateways to other agents, until ctx ends.
func (s *Store) tendPublications(ctx context.Context) error {
	var dueSince map[string]time.Time
	for {
		var ids []string
		s.view.awaitSnapshots(ctx, allRoutes, func(t *tables, _ *volumeRow) bool {
			ids = slices.Collect(maps.Keys(t.routes))
			return len(ids) > 0
		})
		if err := etcd.Sleep(ctx, tendPublicationsEvery); err != nil {
			return err
		}
		due := map[string]time.Time{}
		for _, id := range ids {
			m := s.view.gatewayMove(id)
			if m == nil || s.opts.MaxLag < s.view.Lag() || s.markOnly {
				continue
			}
			if since := cmp.Or(dueSince[id], time.Now()); m.mayServe && time.Since(since) < gatewayPatience {
				due[id] = since
			} else if err := s.moveGateway(ctx, id, m); err != nil && ctx.Err() == nil {
				s.log.Debug("could not move the gateway of a published volume; retrying", "volume", id, "error", err)
			}
		}
		dueSince = due
	}
}

func (s *Store) moveGateway(ctx context.Context, id string, m *gatewayMove) error {
	_, err := s.changePublication(ctx, id, func(_ context.Context, h *hostEntries, c *publicationChange) error {
		if schema.Encode(h.record) != schema.Encode(m.from) {
			return nil
		}
		if m.to == "" {
			c.Publication, c.roster = nil, c.roster.EvictAll()
			return nil
		}
		p := m.from.Publication
		c.Publication = &schema.Publication{Since: p.Since, DaemonID: m.to, EntryID: uuid.NewString(), Confirmed: p.Confirmed, Failed: p.Failed, Error: p.Error}
		c.detail = fmt.Sprintf("agent %s runs the gateway, because %s", m.to, m.why)
		return nil
	})
	return err
}
