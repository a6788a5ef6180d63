package publications

import (
	"context"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/view"
)

// A lease also ends when only the path to the control plane fails. If that hits all daemons, their
// leases end seconds apart, and they come back seconds apart, too. So a gateway moves only while
// other daemons are renewing their leases, and gets time as long as nobody misses it.

const (
	tendPublicationsEvery = 100 * time.Millisecond
	// gatewayPatience is how long a gateway gets to restart, or to report to a restored etcd.
	gatewayPatience = 10 * time.Second
	// silentPatience is how long a gateway stays that may be serving. It can't admit new clients or do jobs meanwhile.
	silentPatience = 30 * time.Second
	missedPatience = 2 * time.Second
	// witnessAge is less than the time for which a gateway has been cut off when that is reported.
	witnessAge = 4 * time.Second
)

// gatewayTimer decides when the moves of one volume's gateway are due. It does no I/O.
type gatewayTimer struct {
	since time.Time // from when a move has been needed and possible; zero otherwise
}

// isDue takes the present decision, and whether enough daemons are heard.
func (g *gatewayTimer) isDue(m *GatewayMove, witnessed bool, now time.Time) bool {
	if m == nil || m.blocked || !witnessed {
		*g = gatewayTimer{}
		return false
	}
	if g.since.IsZero() {
		g.since = now
	}
	var patience time.Duration
	switch m.cause {
	case moveRestored, moveRestarting:
		patience = gatewayPatience
	case moveSilent:
		patience = silentPatience
	case moveMissed:
		patience = missedPatience
	case moveOrdered, moveEnded, moveCutOff:
	}
	return now.Sub(g.since) >= patience
}

// leaseAge is how long ago a daemon was heard. Its ttl is 0 if that is unknown.
type leaseAge struct{ age, ttl time.Duration }

// isWitnessed reports whether the daemons that the next gateway needs have been heard after the present one fell silent.
// A daemon renews three times within its lease, so half a lease lies between a healthy daemon and a failed one.
func (m *GatewayMove) isWitnessed(ageOf func(clientv3.LeaseID) leaseAge) bool {
	if m.cause == moveOrdered || m.cause == moveRestored || m.To == "" {
		return true
	}
	isHeard := func(id clientv3.LeaseID) bool {
		l := ageOf(id)
		return l.ttl > 0 && l.age <= (l.ttl+time.Second)/2 && (m.cause != moveCutOff || l.age <= witnessAge)
	}
	heard := 0
	for _, id := range m.witnesses {
		if isHeard(id) {
			heard++
		}
	}
	return heard >= m.quorum && isHeard(m.target)
}

// leaseAges returns a function that asks etcd once for each lease.
func (s *Service) leaseAges(ctx context.Context) func(clientv3.LeaseID) leaseAge {
	known := map[clientv3.LeaseID]leaseAge{clientv3.NoLease: {}}
	return func(id clientv3.LeaseID) leaseAge {
		l, ok := known[id]
		if !ok {
			ctx, cancel := s.DB.Deadline(ctx)
			defer cancel()
			l.age, l.ttl, _ = s.Etcd.LeaseAge(ctx, id) // then the daemon is not heard
			known[id] = l
		}
		return l
	}
}

// TendPublications gives gateways to other agents, until ctx ends.
func (s *Service) TendPublications(ctx context.Context, maxLag time.Duration) error {
	var timers map[string]gatewayTimer
	for last := time.Now(); ; last = time.Now() {
		var ids []string
		s.view.AwaitChange(ctx, allRoutes, func(_ *view.VolumeRow) bool {
			ids = slices.Collect(maps.Keys(s.view.t.routes))
			return len(ids) > 0
		})
		if err := wait.Sleep(ctx, tendPublicationsEvery); err != nil {
			return err
		}
		if max(s.view.Lag(), time.Since(last)) > maxLag { // etcd or this server has stalled
			timers = nil
			continue
		}
		timers = s.moveDueGateways(ctx, ids, timers)
	}
}

func (s *Service) moveDueGateways(
	ctx context.Context, ids []string, before map[string]gatewayTimer,
) map[string]gatewayTimer {
	timers, ages := make(map[string]gatewayTimer, len(ids)), s.leaseAges(ctx)
	for _, id := range ids {
		m, timer := s.view.GatewayMove(id), before[id]
		if timer.isDue(m, m != nil && !m.blocked && m.isWitnessed(ages), time.Now()) {
			if err := s.moveGateway(ctx, id, m); err != nil && ctx.Err() == nil {
				s.Log.Debug("could not move the gateway of a published volume; retrying", "volume", id, "error", err)
			}
		}
		timers[id] = timer
	}
	return timers
}
