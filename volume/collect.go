package volume

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

const (
	idleCollectTime = 8 * time.Second // the budget of a collection on an idle volume
	storeTimeout    = time.Minute     // for requests that a checkpoint can do without
	maxGroupBytes   = format.MaxBlocks * block
)

// collector is the garbage collector. It runs as the last step of each checkpoint, and copies the
// live blocks of sparse objects into new objects. Between checkpoints it keeps its pace and
// backlog.
type collector struct {
	checkpointIO
	rate    int       // see Options.CollectRate
	lastRun time.Time // when the last collection began
	backlog backlog
	turn    pace.Ask // see Options.Turn

	degraded func() bool // see Options.Degraded
	// convertPace limits conversions. It outlasts checkpoints, because a new limiter may admit a whole one at once.
	convertPace *rate.Limiter

	moved      atomic.Int64 // bytes of the merged objects that no committed checkpoint names yet
	compacting atomic.Int32 // calls of Volume.Compact, to which a conversion in the background yields
}

// collect compacts the objects that have few live blocks according to the new map. While the guest
// writes, it moves blocks in proportion to those that were written since the last checkpoint, at a matching
// rate, so that the guest keeps its share of the store's bandwidth. internal/layout/effort.go has the numbers.
func (gc *collector) collect(ctx context.Context, m *merger) error {
	limiter, budget := gc.budget(m)
	defer func() { gc.carryOver(m, budget, int(limiter.Limit())) }()
	for goOn := true; goOn; {
		groups := m.Sparse(budget)
		if len(groups) == 0 {
			return nil
		}
		if m.PutOff = m.PutOff || m.IsAwaited(); gc.yields(m) {
			return nil
		}
		for goOn && len(groups) > 0 {
			some := m.Open(groups)
			groups = groups[len(some):]
			moved, err := 0, error(nil)
			if moved, goOn, err = gc.collectSome(ctx, m, some, limiter, gc.move); err != nil {
				return err
			}
			budget -= moved
			clear(some) // their directories are large
		}
		m.Settle()
	}
	return nil
}

// collectSome compacts some groups, each with rewrite. It returns the number of moved blocks, and whether there is
// time and space for more.
func (gc *collector) collectSome(
	ctx context.Context, m *merger, groups []layout.Group, limiter *rate.Limiter,
	rewrite func(context.Context, *merger, *layout.Group) error,
) (moved int, goOn bool, err error) {
	if err := gc.readDirectories(ctx, m, groups); err != nil || gc.yields(m) {
		return 0, false, err
	}
	tree, err := m.tree(ctx, groups[0].Tree)
	if errors.Is(err, ErrDamaged) {
		for i := range groups {
			groups[i].Unknown()
		}
		err = nil
	}
	if err == nil {
		err = m.FindIn(groups, tree, mergeStep, m.pages(ctx))
	}
	if err == nil {
		err = gc.pin(ctx, m, groups)
	}
	if err != nil {
		return 0, false, context.Cause(ctx) // the next checkpoint tries again
	}
	for i := range groups {
		g := &groups[i]
		if g.Movable() && len(g.Living) > 0 {
			if !gc.awaitTurn(ctx, m) {
				return moved, false, nil
			}
			gc.giveWay(ctx, m, len(g.Living))
		}
		if gc.yields(m) {
			return moved, false, nil
		}
		if !g.Movable() {
			m.Spare(g)
			moved += len(g.Living) // limits the work on objects that clones pin
			continue
		}
		if m.moving.IsZero() {
			m.moving = time.Now()
		}
		if err := limiter.WaitN(ctx, len(g.Living)*block); err != nil {
			return moved, false, err
		}
		one, cancel := context.WithTimeout(ctx, storeTimeout)
		end := m.worker.Begin()
		err := rewrite(one, m, g)
		end()
		cancel()
		switch {
		case ctx.Err() != nil:
			return moved, false, context.Cause(ctx)
		case errors.Is(err, objects.ErrFull), errors.Is(err, errDeferred):
			return moved, false, nil // the checkpoint still frees dead objects
		case err != nil:
			m.Spare(g)
		}
		moved += len(g.Living)
	}
	return moved, !gc.state.checkpointDue(), nil // the next checkpoint must not wait
}

// pin determines which objects of the groups a clone needs. If the map of a held snapshot is lost,
// all objects stay pinned.
func (gc *collector) pin(ctx context.Context, m *merger, groups []layout.Group) error {
	for _, snapshot := range m.Pinning(&groups[0]) {
		if !layout.MayMove(groups) {
			return nil
		}
		tree, err := m.tree(ctx, snapshot)
		if errors.Is(err, ErrDamaged) {
			return nil
		}
		if err == nil {
			err = m.Pin(groups, tree, mergeStep, m.pages(ctx))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// budget returns a limiter for the bytes that a checkpoint moves, and the most blocks to move.
func (gc *collector) budget(m *merger) (*rate.Limiter, int) {
	bytes := gc.rate
	budget := m.RestBudget(int(float64(bytes) * m.collectTime.Seconds() / block))
	if m.collectTime == 0 {
		budget = m.BusyBudget()
		bytes = max(bytes, gc.backlog.rate, 2*budget*block/int(max(1, time.Since(gc.lastRun).Seconds())))
		budget += gc.backlog.blocks
	}
	gc.lastRun = time.Now()
	return newPace(bytes), budget
}

// newPace returns a limiter for so many bytes a second. It admits the first second's bytes at once, or a whole group.
func newPace(bytes int) *rate.Limiter {
	return rate.NewLimiter(rate.Limit(bytes), max(bytes, maxGroupBytes))
}

// readDirectories reads the directories of the groups' objects. An object whose directory is
// unreadable is not compacted.
func (gc *collector) readDirectories(ctx context.Context, m *merger, groups []layout.Group) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(gets)
	for i := range groups {
		for j := range groups[i].Victims {
			if gc.yields(m) {
				return g.Wait()
			}
			m.turns.yield()
			victim := &groups[i].Victims[j]
			g.Go(func() error {
				one, cancel := context.WithTimeout(gctx, storeTimeout)
				defer cancel()
				if d, err := gc.reader.store.directory(one, victim.Object); err == nil {
					victim.Directory = d
				}
				return context.Cause(gctx)
			})
		}
	}
	return g.Wait()
}
