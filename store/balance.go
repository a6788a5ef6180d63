package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// DefaultImbalancePercent is the default of the limit MaxImbalancePercent.
const DefaultImbalancePercent = view.DefaultImbalancePercent

// balanceOff is the MaxImbalancePercent that turns balancing off.
const balanceOff = 100

// balancer is the leader's state for moving copies and replicas.
type balancer struct {
	disks balance.Balancer
	pools map[poolClass]*balance.Balancer
	local copies.Locality
	moves copies.MoveWatch
	wrong copies.Misplacements
	next  time.Time // of the next round
}

// rebalance ends finished moves, and starts the moves of misplaced copies, and those that even out store disks and pools.
// repairs is the plan that was just carried out.
func (l *leader) rebalance(ctx context.Context, repairs *planner.Plan) {
	b, v, begun := &l.balancer, l.s.view, time.Now()
	if begun.Before(b.next) {
		return
	}
	now := begun.Sub(l.begun)
	v.core.RLock()
	l.mods = v.t.taskMods()
	plan := planner.Plan{Ends: b.moves.Ends(v.t.copies, now)}
	ofCopies, replicas := b.plan(v.t, len(repairs.Start) > 0, planner.Duration(now))
	v.core.RUnlock()
	b.next = time.Now().Add(40 * time.Since(begun)) // the view's lock delays all changes
	for _, m := range replicas {
		plan.Start = append(plan.Start, planner.Step{
			ID: replacingTask(planner.Balance, m.Item), Kind: planner.Replace, Reason: planner.Balance, LogID: m.Owner, ReplicaID: m.Item, DaemonID: m.From, To: m.To,
		})
	}
	l.carryOut(ctx, &planner.View{}, &plan)
	for _, m := range ofCopies {
		tx := l.begin()
		tx.If(l.asPlanned(copies.CopyMoveID(m.Item)))
		if _, err := l.s.copies.StartCopyMove(ctx, tx, m); err != nil && !errors.Is(err, txn.ErrAgain) {
			l.s.log.Debug("the move of a copy could not begin; the next plan retries", "copy", m.Item, "error", err)
		}
	}
}

// plan returns the moves to start. Moves of copies take hours, so they have a limit of their own and delay no repair of a log.
func (b *balancer) plan(t *tables, repairing bool, now planner.Duration) (ofCopies, replicas []balance.Move) {
	percent, limits := cmp.Or(t.Planner.Limits.MaxImbalancePercent, DefaultImbalancePercent),
		view.PlannerLimits(&t.Planner.Limits, 0)
	halted := t.Planner.Paused || t.Liveness.Brake(limits) != ""
	if halted {
		b.wrong = copies.Misplacements{}
	} else {
		ofCopies = b.wrong.Plan(t.copies, &limits, now) // these are repairs, too
	}
	if halted || percent == balanceOff {
		b.disks, b.pools, b.local = balance.Balancer{}, nil, copies.Locality{} // the delays begin anew
		return ofCopies, nil
	}
	most := max(1, limits.Cluster/4)
	l := balance.Limits{Tolerance: float64(percent) / 100, Delay: limits.Grace, Moves: most - t.copies.RunningMoves()}
	if len(ofCopies) == 0 {
		disks := t.copies.DiskBins()
		if ofCopies = b.disks.Plan(disks, t.copies.MovableCopies, l, now); len(ofCopies) == 0 {
			ofCopies = b.local.Plan(t.copies, disks, l, now)
		}
		ofCopies = t.withoutDelayOfRepairs(ofCopies)
	}

	busy, running := t.logTasks()
	if repairing {
		running = most
	}
	before := b.pools
	b.pools = map[poolClass]*balance.Balancer{}
	for class, bins := range t.poolBins(busy) {
		b.pools[class], l.Moves = cmp.Or(before[class], &balance.Balancer{}), most-running-len(replicas)
		replicas = append(replicas, b.pools[class].Plan(bins, t.movableReplicas, l, now)...)
	}
	return ofCopies, replicas
}

// withoutDelayOfRepairs drops the moves of the volumes whose agents have another volume to repair.
func (t *tables) withoutDelayOfRepairs(moves []balance.Move) []balance.Move {
	return slices.DeleteFunc(moves, func(m balance.Move) bool {
		return slices.ContainsFunc(t.copies.HoldersOf(t.copies.FirstSet(m.Owner)), func(id string) bool {
			return t.copies.HasRepairs(id, "")
		})
	})
}
