package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/planner"
)

// DefaultImbalancePercent is the default of the limit MaxImbalancePercent.
const DefaultImbalancePercent = 5

// balanceOff is the MaxImbalancePercent that turns balancing off.
const balanceOff = 100

// balancer is the leader's state for moving copies and replicas.
type balancer struct {
	disks balance.Balancer
	pools map[poolClass]*balance.Balancer
	local locality
	moves moveWatch
	wrong misplacements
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
	v.mu.RLock()
	l.mods = v.t.taskMods()
	plan := planner.Plan{Ends: b.moves.ends(v.t, now)}
	copies, replicas := b.plan(v.t, len(repairs.Start) > 0, planner.Duration(now))
	v.mu.RUnlock()
	b.next = time.Now().Add(40 * time.Since(begun)) // the view's lock delays all changes
	for _, m := range replicas {
		plan.Start = append(plan.Start, planner.Step{
			ID: replacingTask(planner.Balance, m.Item), Kind: planner.Replace, Reason: planner.Balance, LogID: m.Owner, ReplicaID: m.Item, DaemonID: m.From, To: m.To,
		})
	}
	l.carryOut(ctx, &planner.View{}, &plan)
	for _, m := range copies {
		tx := l.begin()
		tx.If(l.asPlanned(copyMoveID(m.Item)))
		if _, err := l.s.startCopyMove(ctx, tx, m); err != nil && !errors.Is(err, txn.ErrAgain) {
			l.s.log.Debug("the move of a copy could not begin; the next plan retries", "copy", m.Item, "error", err)
		}
	}
}

// plan returns the moves to start. Moves of copies take hours, so they have a limit of their own and delay no repair of a log.
func (b *balancer) plan(t *tables, repairing bool, now planner.Duration) (copies, replicas []balance.Move) {
	percent, limits := cmp.Or(t.planner.Limits.MaxImbalancePercent, DefaultImbalancePercent), plannerLimits(&t.planner.Limits, 0)
	halted := t.planner.Paused || t.liveness.Brake(limits) != "" || len(t.serversBelow(spreadLevel)) > 0
	if halted {
		b.wrong = misplacements{}
	} else {
		copies = b.wrong.plan(t, &limits, now) // these are repairs, too
	}
	if halted || percent == balanceOff {
		b.disks, b.pools, b.local = balance.Balancer{}, nil, locality{} // the delays begin anew
		return copies, nil
	}
	most := max(1, limits.Cluster/4)
	l := balance.Limits{Tolerance: float64(percent) / 100, Delay: limits.Grace, Moves: most - len(t.copyMoves)}
	if len(copies) == 0 {
		disks := t.diskBins()
		if copies = b.disks.Plan(disks, t.movableCopies, l, now); len(copies) == 0 {
			copies = b.local.plan(t, disks, l, now)
		}
		copies = t.withoutDelayOfRepairs(copies)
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
	return copies, replicas
}

// withoutDelayOfRepairs drops the moves of the volumes whose agents have another volume to repair.
func (t *tables) withoutDelayOfRepairs(moves []balance.Move) []balance.Move {
	return slices.DeleteFunc(moves, func(m balance.Move) bool {
		return slices.ContainsFunc(t.holdersOf(t.sets[m.Owner]), func(id string) bool { return t.hasRepairs(id, "") })
	})
}

// isUndisturbedByMove reports whether a log has a writer that carries out a move, or was closed. A writer that has lost
// its lease may still write, and an agent would fence it.
func (l *logRow) isUndisturbedByMove() bool {
	const agentsLoad = 1 << 30 // by default, agents open no larger log
	if l.writer != nil {
		return !l.writer.rec.Recovering
	}
	return l.rec.ClosedEpoch == l.rec.Epoch && l.rec.CapacityBytes <= agentsLoad
}

// hasOlderWriter reports whether a client older than 0.9.0 has the log open. The log may be nil.
func (l *logRow) hasOlderWriter() bool {
	return l != nil && l.writer != nil && l.rec.WriterLevel < schema.SpreadLevel
}
