package store

import (
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/view"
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
	for _, row := range t.Tasks {
		if o := row.Rec; o.State == planner.Running && o.LogID != "" {
			busy[o.DaemonID], busy[o.To] = true, true
			n++
		}
	}
	return busy, n
}

// poolBins returns the pools that are balanced. A pool with condemned replicas waits until their space is free.
func (t *tables) poolBins(busy map[string]bool) map[poolClass][]balance.Bin {
	bins := map[poolClass][]balance.Bin{}
	for id, d := range t.Daemons {
		if !d.Known() || !d.TakesWrites() || t.InMaintenance(id) || view.Unreserved(d.Rec, 0) <= 0 {
			continue
		}
		class := poolClass{
			media: d.Rec.Media, verbs: slices.Contains(d.Rec.Transports, "verbs"), thin: d.Rec.CapacityBytes > 1<<40,
		}
		bins[class] = append(bins[class], balance.Bin{
			ID: id, Used: d.Reserved, Capacity: view.Unreserved(d.Rec, 0), Weight: 1, Busy: busy[id] ||
				len(d.Condemned) > 0,
		})
	}
	return bins
}

// movableReplicas returns the replicas that the balancer may take from a daemon's pool.
func (t *tables) movableReplicas(daemonID string) (items []balance.Item) {
	for replicaID, logID := range t.Daemons[daemonID].Replicas {
		l := t.Logs[logID]
		if t.Tasks[replacingTask(planner.Balance, replicaID)] != nil || !l.IsUndisturbedByMove() ||
			!t.isHealthy(logID) || t.copies.WhyBusy(view.VolumeOfLogName(l.Rec.Name)) != "" {
			continue
		}
		r, holders := learnerRequest(l.Rec, l.Rec.Replica(replicaID)), t.copies.CopyHolders(logID, l.Rec)
		items = append(items, balance.Item{
			ID: replicaID, Owner: logID, Bytes: l.Rec.ReplicaBytes, Partners: r.Beside,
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
		return r.Learner || r.Missing || r.Suspect || r.Behind || !t.Daemons[r.DaemonID].TakesWrites()
	})
}
