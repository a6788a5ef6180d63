package store

import (
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/planner"
)

// poolClass groups the pools between which replicas are balanced, so that no log moves to a slower medium or transport.
type poolClass struct {
	media string
	verbs bool
	// thin is guessed from the capacity. A thin pool promises 2 TiB, and would attract the replicas of all other pools.
	thin bool
}

// logTasks returns the daemons that take part in a task on a log, and the number of these tasks.
func (t *tables) logTasks() (busy map[string]bool, n int) {
	busy = map[string]bool{}
	for _, row := range t.tasks {
		if o := row.rec; o.State == planner.Running && o.LogID != "" {
			busy[o.DaemonID], busy[o.To] = true, true
			n++
		}
	}
	return busy, n
}

// poolBins returns the pools that are balanced. A pool with condemned replicas waits until their space is free.
func (t *tables) poolBins(busy map[string]bool) map[poolClass][]balance.Bin {
	bins := map[poolClass][]balance.Bin{}
	for id, d := range t.daemons {
		if !d.known() || !d.takesWrites() || t.inMaintenance(id) || unreserved(d.rec, 0) <= 0 {
			continue
		}
		class := poolClass{media: d.rec.Media, verbs: slices.Contains(d.rec.Transports, "verbs"), thin: d.rec.CapacityBytes > 1<<40}
		bins[class] = append(bins[class], balance.Bin{ID: id, Used: d.reserved, Capacity: unreserved(d.rec, 0), Weight: 1, Busy: busy[id] || len(d.condemned) > 0})
	}
	return bins
}

// takesWrites reports whether the daemon's replicas work and can stay. d may be nil.
func (d *daemonRow) takesWrites() bool {
	return d != nil && d.state() == DaemonUp && d.reachable() && !isReadOnly(d.live.rec.Health)
}

// movableReplicas returns the replicas that the balancer may take from a daemon's pool.
func (t *tables) movableReplicas(daemonID string) (items []balance.Item) {
	for replicaID, logID := range t.daemons[daemonID].replicas {
		l := t.logs[logID]
		if t.tasks[replacingTask(planner.Balance, replicaID)] != nil || !l.isUndisturbedByMove() || !t.isHealthy(logID) || t.whyBusy(volumeOfLogName(l.rec.Name)) != "" {
			continue
		}
		r, holders := learnerRequest(l.rec, l.rec.Replica(replicaID)), t.copyHolders(logID, l.rec)
		items = append(items, balance.Item{
			ID: replicaID, Owner: logID, Bytes: l.rec.ReplicaBytes, Partners: r.Beside,
			Cost: func(to string) (cost int, allowed bool) { // a replica beside a copy saves traffic
				if slices.Contains(holders, daemonID) {
					cost++
				}
				if slices.Contains(holders, to) {
					cost--
				}
				return cost, t.index.Check(r, to) == nil
			},
		})
	}
	return items
}

// isHealthy reports whether all replicas of a log work, and none is being replaced.
func (t *tables) isHealthy(logID string) bool {
	l, _ := t.planLog(logID)
	return !slices.ContainsFunc(l.Replicas, func(r planner.Replica) bool {
		return r.Learner || r.Missing || r.Suspect || r.Behind || !t.daemons[r.DaemonID].takesWrites()
	})
}
