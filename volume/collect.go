package volume

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/pace"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

const (
	idleCollectTime = 8 * time.Second // the budget of a collection on an idle volume
	storeTimeout    = time.Minute     // for requests that a checkpoint can do without
	spanGap         = 16              // dead blocks that a read may span, to save requests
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

	moved atomic.Int64 // bytes of the merged objects that no committed checkpoint names yet
}

// collect compacts the objects that have few live blocks according to the new map. While the guest
// writes, it moves blocks in proportion to those that were written since the last checkpoint, at a matching
// rate, so that the guest keeps its share of the store's bandwidth. layout/effort.go has the numbers.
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
			if moved, goOn, err = gc.collectSome(ctx, m, some, limiter); err != nil {
				return err
			}
			budget -= moved
			clear(some) // their directories are large
		}
		m.Settle()
	}
	return nil
}

// collectSome compacts some groups. It returns the number of moved blocks, and whether there is
// time and space for more.
func (gc *collector) collectSome(
	ctx context.Context, m *merger, groups []layout.Group, limiter *rate.Limiter,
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
		err := gc.move(one, m, g)
		end()
		cancel()
		switch {
		case ctx.Err() != nil:
			return moved, false, context.Cause(ctx)
		case errors.Is(err, objects.ErrFull):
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
	return rate.NewLimiter(rate.Limit(bytes), max(bytes, format.MaxBlocks*block)), budget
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

// move copies a group's live blocks into a new object, which replaces the group.
func (gc *collector) move(ctx context.Context, m *merger, g *layout.Group) error {
	if len(g.Living) == 0 {
		m.Replace(g, 0)
		return nil
	}
	name := gc.upload.name(format.KindMerged, m.NewObject())
	buf, done := gc.upload.buffers.get(len(g.Living))
	defer done()
	b := format.NewBuilder(format.Trailer{Name: name, Version: format.Version2}, buf)
	for left := g.Living; len(left) > 0; {
		n := 1
		for n < len(left) && left[n].Victim == left[0].Victim {
			n++
		}
		if err := gc.moveFrom(ctx, m, b, g.Victims[left[0].Victim], left[:n]); err != nil {
			return err
		}
		left = left[n:]
	}
	object, _ := b.Finish()
	err := gc.reader.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		err := gc.upload.tryPut(ctx, name, object, room{halves: 1})
		return errors.Is(err, objects.ErrFull), err // a full store ends the collection
	})
	if err != nil {
		if !errors.Is(err, objects.ErrFull) {
			m.Drop(layout.Object{Name: name}, int64(len(object))) // the PUT may have succeeded
		}
		return err
	}
	gc.moved.Add(int64(len(object)))
	m.Replace(g, name.Number.Number)
	return nil
}

// moveFrom copies the live blocks of one object into the new object.
func (gc *collector) moveFrom(ctx context.Context, m *merger, b *format.Builder, from layout.Victim, left []layout.Living) (err error) {
	r := inTree(ctx, m.Top)
	r.uncached = true // the object is about to go
	var checksums *front
	if from.Version == format.Version2 {
		checksums, err = gc.reader.frontOf(r, from.Object, left[0].Ref)
	}
	for len(left) > 0 && err == nil {
		n := span(left)
		err, left = gc.moveSpan(r, m, b, from, checksums, left[:n]), left[n:]
	}
	return err
}

// isCollecting reports whether a request is the collector's read of an object, which no cache should keep.
func (r *request) isCollecting(o layout.Object) bool { return r.uncached && o.Kind != format.KindPages }

// span returns how many of the first blocks of an object one request reads.
func span(left []layout.Living) int {
	n := 1
	for n < len(left) && left[n].Index <= left[n-1].Index+spanGap {
		n++
	}
	return n
}

// moveSpan verifies blocks of one object, and copies them into the new object.
func (gc *collector) moveSpan(r *request, m *merger, b *format.Builder, from layout.Victim, checksums *front, some []layout.Living) error {
	first := some[0].Index
	size := int(format.BlockBytes(from.Version))
	buf := gc.reader.buffer(int(some[len(some)-1].Index-first+1) * size)
	defer gc.reader.buffers.Put(buf)
	if err := gc.reader.fetch(r, *buf, from.Object, some[0].Ref, int(first)); err != nil {
		return err
	}
	for _, l := range some {
		stored := (*buf)[int(l.Index-first)*size:][:size]
		sum, want := format.Sum(stored, l.Ref), uint32(0)
		if checksums != nil {
			want = checksums.Sums[l.Index]
		} else {
			want = format.StoredSum(stored)
		}
		if sum != want && gc.reader.store.copies != nil { // another copy may be intact
			gc.reader.store.copies.Suspect(from.String())
			if err := gc.reader.readStored(r, stored, l.Ref); err != nil {
				return err
			}
			sum = format.Sum(stored, l.Ref)
		} else if sum != want {
			return gc.reader.damaged(from.Object, fmt.Errorf("%w: block %v", format.ErrCorrupt, l.Ref))
		}
		b.Move(l.Place, l.Ref, stored, sum)
		m.turns.yield()
	}
	return nil
}
