package publications

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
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
func (t *Table) whyGatewayMoves(id string) (why string, _ moveCause) {
	v := t.Volumes[id]
	p, d, log := v.Hosts.Publication, t.Daemons[v.Hosts.Publication.DaemonID], t.Logs[v.Rec.LogID].Rec
	proxy, present := t.proxies.Get(p.DaemonID)
	live := d != nil && d.Rec != nil && d.Live != nil
	unless := func(otherwise moveCause) moveCause {
		switch {
		case t.ConnectedGateway(log) == nil, otherwise != moveEnded && log.Epoch != p.Gateway.Epoch:
			return otherwise
		case p.Missed, p.Stopping, p.Gateway.Epoch == 0:
			return moveMissed
		}
		return moveSilent
	}
	switch agent := HostOfAgent(p.DaemonID); {
	case t.routes[id].EntryID == "":
		return "etcd was restored, and no gateway has reported since", moveRestored
	case p.Trouble != "" && !p.Stopping:
		return "the gateway on " + agent + " is cut off: " + p.Trouble, moveCutOff
	case !live, !present && (!t.isHosted(id) || t.ConnectedGateway(log) == nil):
		// an agent announces its proxy after it is back
		return agent + " is down", unless(moveEnded)
	case p.Gateway.Epoch > 0 && !t.isHosted(id):
		return "the gateway on " + agent + " has lost its lease", unless(moveRestarting)
	case p.Fence != nil && slices.Contains(p.Failed, p.DaemonID):
		return "the last gateway fails on " + agent + ": " + p.Error, moveOrdered
	case p.Stopping, !present:
	case slices.Contains(p.Failed, p.DaemonID):
		return "the gateway fails on " + agent + ": " + p.Error, moveOrdered
	case proxy.Gateways == 0:
		return agent + " gives its gateways up", moveOrdered
	case d.Rec.Draining:
		return agent + " is draining", moveOrdered
	case t.InMaintenance(p.DaemonID) && t.canLeaveMaintenance(id, p):
		return agent + " is in maintenance", moveOrdered
	}
	return "", moveOrdered
}

// gatewayHost returns the best agent for a volume's gateway, or "". It prefers agents with a copy and a replica, then those with few gateways.
// An agent in maintenance comes last.
func (t *Table) gatewayHost(id string, except []string) (best string) {
	v := t.Volumes[id].Rec
	var stores []string
	for _, st := range v.Stores {
		if st.URL != schema.ClusterStore {
			stores = append(stores, st.URL)
		}
	}
	near := map[string]int{}
	for _, daemonID := range t.copies.HoldersOfVolume(id) {
		near[daemonID] += 2
	}
	for _, r := range t.Logs[v.LogID].Rec.Replicas {
		near[r.DaemonID]++
	}
	for daemonID := range t.Maintenance {
		near[daemonID] = -1
	}
	t.proxies.Scan(func(daemonID string, p proxyRow) bool {
		d := t.Daemons[daemonID]
		able := d != nil && d.Rec != nil && d.State() == view.DaemonUp && t.hosted[daemonID] < p.Gateways &&
			jobs.ReachesAll(p.Stores, stores) && !slices.Contains(except, daemonID)
		if able && (best == "" || cmp.Or(near[best]-near[daemonID], t.hosted[daemonID]-t.hosted[best]) < 0) {
			best = daemonID
		}
		return true
	})
	return best
}

// firstGatewayHost is gatewayHost for a new publication.
func (v *View) firstGatewayHost(id string) (daemonID string, _ error) {
	v.RLock()
	defer v.RUnlock()
	vol := v.t.Volumes[id]
	if v.t.VolumeLog(id) == nil {
		return "", fmt.Errorf("volume %s: %w", id, refuse.ErrNotFound)
	}
	var why string
	switch daemonID = v.t.gatewayHost(id, nil); {
	case vol.UnfinishedImport() != nil:
		why = "its import is unfinished"
	case len(v.t.routes) >= MaxPublications:
		why = fmt.Sprintf("%d volumes are published, which is the maximum", MaxPublications)
	case v.t.proxies.Len() == 0:
		why = "no agent accepts NBD clients: start agents with --nbd-listen"
	case daemonID == "" && vol.Rec.Stores[0].URL != schema.ClusterStore:
		why = "no agent can run its gateway: that needs --nbd-listen, its store in --job-store, and room within --gateways"
	case daemonID == "":
		why = "all agents with --nbd-listen are draining, or run as many gateways as --gateways allows"
	default:
		return daemonID, nil
	}
	return "", refuse.As(refuse.ErrConflict, "volume %s can't be published: %s", vol.Rec.Name, why)
}

// GatewayMove is a decision by the view.
type GatewayMove struct {
	from       *schema.HostsRecord
	generation uint64 // a move that is decided before a restore has shown must not outlast that
	To, why    string // to is "" if the publication ends
	cause      moveCause
	fence      *schema.Fence // of a stopping publication
	blocked    bool          // no other gateway can start now

	// target is the lease of the daemon to. witnesses are those of the daemons with replicas, of which the next gateway needs quorum.
	target    clientv3.LeaseID
	witnesses []clientv3.LeaseID
	quorum    int
}

// GatewayMove returns nil if a gateway stays.
func (v *View) GatewayMove(id string) *GatewayMove {
	v.RLock()
	defer v.RUnlock()
	t := v.t
	if t.routes[id] == nil {
		return nil
	}
	why, cause := t.whyGatewayMoves(id)
	if why == "" {
		return nil
	}
	m, l := &GatewayMove{from: t.Volumes[id].Hosts, why: why, cause: cause}, t.Logs[t.Volumes[id].Rec.LogID]
	m.generation = t.Generation
	switch p := m.from.Publication; {
	case cause == moveRestored && (l.Writer != nil || t.ConnectedGateway(l.Rec) != nil):
		// the volume may have been unpublished after the backup
		m.blocked = true
	default:
		m.To = t.nextGatewayHost(id, p)
		// no gateway could open the log
		m.blocked = m.To == "" || len(t.Promises(l.Rec, t.Generation).Silent) >= l.Rec.AckQuorum
		t.findWitnesses(m, l.Rec)
		if p.Stopping {
			t.planFence(id, m, l.Rec)
		}
	}
	return m
}

func (t *Table) nextGatewayHost(id string, p *schema.Publication) string {
	to := t.gatewayHost(id, append([]string{p.DaemonID}, p.Failed...))
	if to == "" && p.Trouble != "" && t.offersGateways(p.DaemonID) { // a second gateway on the same host would be cut off, too
		return ""
	}
	if t.InMaintenance(to) && p.Trouble == "" { // rather restart the gateway where it is
		to = ""
	}
	if to = cmp.Or(to, t.gatewayHost(id, p.Failed)); to == "" && !t.offersGateways(p.DaemonID) {
		return t.gatewayHost(id, nil)
	}
	return to
}

func (t *Table) findWitnesses(m *GatewayMove, log *schema.LogRecord) {
	leaseOf := func(daemonID string) clientv3.LeaseID {
		if d := t.Daemons[daemonID]; d != nil && d.Live != nil {
			return d.Live.Lease
		}
		return clientv3.NoLease
	}
	m.target, m.quorum = leaseOf(m.To), log.OpenQuorum()
	for _, r := range log.Replicas {
		if m.cause != moveCutOff || r.DaemonID != m.from.Publication.DaemonID {
			m.witnesses = append(m.witnesses, leaseOf(r.DaemonID))
		}
	}
}

func (t *Table) offersGateways(daemonID string) bool {
	p, _ := t.proxies.Get(daemonID)
	return p.Gateways > 0
}

func (s *Service) moveGateway(ctx context.Context, id string, m *GatewayMove) error {
	_, err := s.changePublication(ctx, id, func(_ context.Context, h *records.Hosts, c *publicationChange) error {
		if schema.Encode(h.Record) != schema.Encode(m.from) || h.Generation != m.generation {
			return nil
		}
		if m.To == "" {
			c.Publication, c.roster = nil, c.roster.EvictAll()
			return nil
		}
		p := m.from.Publication
		c.Publication = &schema.Publication{
			Since: p.Since, DaemonID: m.To, EntryID: uuid.NewString(), Confirmed: p.Confirmed, Failed: p.Failed,
			Error: p.Error, Stopping: p.Stopping, Fence: m.fence,
		}
		if m.cause == moveCutOff {
			c.Failed = withFailed(p.Failed, p.DaemonID)
		}
		if m.cause == moveRestored {
			c.roster = c.roster.DoubtMappings()
		}
		c.detail = fmt.Sprintf("agent %s runs the gateway, because %s", m.To, m.why)
		return nil
	})
	return err
}

// canLeaveMaintenance reports whether an agent that is not in maintenance can take a published volume's gateway.
func (t *Table) canLeaveMaintenance(volumeID string, p *schema.Publication) bool {
	to := t.gatewayHost(volumeID, p.Failed)
	return to != "" && !t.InMaintenance(to)
}
