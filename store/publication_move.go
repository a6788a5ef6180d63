package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

// All servers move gateways, so that a lost leader does not delay clients. A wrong move loses no data, since the next gateway
// fences the former one. But it ends all connections, and some clients then get errors.

// moveCause says how sure it is that a gateway has to move.
type moveCause int

const (
	// moveOrdered: an operator or the gateway's agent wants the move.
	moveOrdered moveCause = iota
	// moveRestored: no gateway has reported to a restored etcd yet.
	moveRestored
	// moveEnded: the gateway's agent has lost its lease, and the replicas have lost the gateway.
	moveEnded
	// moveRestarting: the gateway has lost its lease, and its agent may be starting the next one.
	moveRestarting
	// moveSilent: a lease has ended, but the gateway is still connected to replicas, and may be serving.
	moveSilent
	// moveMissed: as moveSilent, and a client or an operator waits for the gateway.
	moveMissed
	// moveCutOff: the gateway can't reach the replicas, or the proxies can't reach the gateway.
	moveCutOff
)

// whyGatewayMoves returns why a published volume needs another gateway, or "".
func (t *tables) whyGatewayMoves(id string) (why string, _ moveCause) {
	v := t.volumes[id]
	p, d, log := v.hosts.Publication, t.daemons[v.hosts.Publication.DaemonID], t.logs[v.rec.LogID].rec
	proxy, present := t.proxies.Get(p.DaemonID)
	live := d != nil && d.rec != nil && d.live != nil
	unless := func(otherwise moveCause) moveCause {
		switch {
		case t.connectedGateway(log) == nil, otherwise != moveEnded && log.Epoch != p.Gateway.Epoch:
			return otherwise
		case p.Missed, p.Stopping, p.Gateway.Epoch == 0:
			return moveMissed
		}
		return moveSilent
	}
	switch agent := hostOfAgent(p.DaemonID); {
	case t.routes[id].EntryID == "":
		return "etcd was restored, and no gateway has reported since", moveRestored
	case p.Trouble != "" && !p.Stopping:
		return "the gateway on " + agent + " is cut off: " + p.Trouble, moveCutOff
	case !live, !present && (!t.isHosted(id) || t.connectedGateway(log) == nil): // an agent announces its proxy after it is back
		return agent + " is down", unless(moveEnded)
	case p.Gateway.Epoch > 0 && !t.isHosted(id):
		return "the gateway on " + agent + " has lost its lease", unless(moveRestarting)
	case p.Stopping, !present:
	case slices.Contains(p.Failed, p.DaemonID):
		return "the gateway fails on " + agent + ": " + p.Error, moveOrdered
	case proxy.Gateways == 0:
		return agent + " gives its gateways up", moveOrdered
	case d.rec.Draining:
		return agent + " is draining", moveOrdered
	case t.inMaintenance(p.DaemonID) && t.canLeaveMaintenance(id, p):
		return agent + " is in maintenance", moveOrdered
	}
	return "", moveOrdered
}

// gatewayHost returns the best agent for a volume's gateway, or "". It prefers agents with a copy and a replica, then those with few gateways.
// An agent in maintenance comes last.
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
	for daemonID := range t.maintenance {
		near[daemonID] = -1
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
	from    *schema.HostsRecord
	to, why string // to is "" if the publication ends
	cause   moveCause
	blocked bool // no other gateway can start now

	// target is the lease of the daemon to. witnesses are those of the daemons with replicas, of which the next gateway needs quorum.
	target    clientv3.LeaseID
	witnesses []clientv3.LeaseID
	quorum    int
}

// gatewayMove returns nil if a gateway stays.
func (v *View) gatewayMove(id string) *gatewayMove {
	v.mu.RLock()
	defer v.mu.RUnlock()
	t := v.t
	if t.routes[id] == nil {
		return nil
	}
	why, cause := t.whyGatewayMoves(id)
	if why == "" {
		return nil
	}
	m, l := &gatewayMove{from: t.volumes[id].hosts, why: why, cause: cause}, t.logs[t.volumes[id].rec.LogID]
	switch p := m.from.Publication; {
	case cause == moveRestored && (l.writer != nil || t.connectedGateway(l.rec) != nil): // the volume may have been unpublished after the backup
		m.blocked = true
	case p.Stopping:
	default:
		m.to = t.nextGatewayHost(id, p)
		m.blocked = m.to == "" || len(t.promises(l.rec, t.generation).silent) >= l.rec.AckQuorum // no gateway could open the log
		t.findWitnesses(m, l.rec)
	}
	return m
}

func (t *tables) nextGatewayHost(id string, p *schema.Publication) string {
	to := t.gatewayHost(id, append([]string{p.DaemonID}, p.Failed...))
	if to == "" && p.Trouble != "" && t.offersGateways(p.DaemonID) { // a second gateway on the same host would be cut off, too
		return ""
	}
	if t.inMaintenance(to) && p.Trouble == "" { // rather restart the gateway where it is
		to = ""
	}
	if to = cmp.Or(to, t.gatewayHost(id, p.Failed)); to == "" && !t.offersGateways(p.DaemonID) {
		return t.gatewayHost(id, nil)
	}
	return to
}

func (t *tables) findWitnesses(m *gatewayMove, log *schema.LogRecord) {
	leaseOf := func(daemonID string) clientv3.LeaseID {
		if d := t.daemons[daemonID]; d != nil && d.live != nil {
			return d.live.lease
		}
		return clientv3.NoLease
	}
	m.target, m.quorum = leaseOf(m.to), log.OpenQuorum()
	for _, r := range log.Replicas {
		if m.cause != moveCutOff || r.DaemonID != m.from.Publication.DaemonID {
			m.witnesses = append(m.witnesses, leaseOf(r.DaemonID))
		}
	}
}

func (t *tables) offersGateways(daemonID string) bool {
	p, _ := t.proxies.Get(daemonID)
	return p.Gateways > 0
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
		if m.cause == moveCutOff {
			c.Failed = withFailed(p.Failed, p.DaemonID)
		}
		c.detail = fmt.Sprintf("agent %s runs the gateway, because %s", m.to, m.why)
		return nil
	})
	return err
}
