package volume

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
)

// checkpointIO is what a checkpoint uses of its volume while it is being built.
type checkpointIO struct {
	state  *state
	reader *reader
	upload *uploader
}

// checkpointer starts checkpoints, and builds each on its own goroutine. The layout hands out one
// [layout.Merge] at a time, so at most one of these goroutines is at work.
type checkpointer struct {
	checkpointIO
	life      lifetime
	log       logSpace
	limits    limits
	deleter   *deleter
	wakeHeads func()

	gc          collector    // used only by the checkpoint in progress
	uncommitted []byte       // the stored checkpoint that no head names yet; guarded by state.mu
	lastForRoom atomic.Int64 // when startForRoom last started one, in nanoseconds since the open
}

func newCheckpointer(life lifetime, o *Options, l limits, io checkpointIO, d *deleter, wakeHeads func()) *checkpointer {
	return &checkpointer{
		checkpointIO: io, life: life, log: o.Log, limits: l, deleter: d, wakeHeads: wakeHeads,
		gc: collector{checkpointIO: io, rate: o.CollectRate},
	}
}

// startIfDue begins a checkpoint if it is time for one, and none is being made.
func (c *checkpointer) startIfDue() {
	c.state.mu.Lock()
	next := c.state.layout.NextMerge()
	c.state.mu.Unlock()
	c.start(next, 0)
}

// startForGarbage starts a checkpoint of an idle volume if that is likely to free space.
func (c *checkpointer) startForGarbage() {
	if !hasHeadRoom(c.log) {
		return
	}
	c.state.mu.Lock()
	next := c.state.layout.RestMerge()
	c.state.mu.Unlock()
	c.start(next, restTurn)
}

// start makes a checkpoint in the background. Nil stands for none. rest is for how long it may move blocks while the guest rests, and 0 if that writes.
func (c *checkpointer) start(next *layout.Merge, rest time.Duration) {
	if next == nil {
		return
	}
	c.life.running.Go(func() {
		m := &merger{Merge: next, checkpointIO: c.checkpointIO, gc: &c.gc, limits: c.limits, rest: rest}
		name, object, err := m.run(c.life.ctx)
		if err != nil {
			return // the volume has ended
		}
		c.state.mu.Lock()
		c.state.layout.Merged(name, next)
		c.uncommitted = object
		c.state.mu.Unlock()
		c.wakeHeads()
	})
}

func (c *checkpointer) startEarly() {
	if !hasHeadRoom(c.log) {
		return
	}
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	if !c.state.closed { // Close waits for what has begun before
		c.start(c.state.layout.EarlyMerge(lightSegments), 0)
	}
}

// startToShrinkIndex begins a checkpoint if that frees much of the index.
func (c *checkpointer) startToShrinkIndex() {
	if !hasHeadRoom(c.log) {
		return
	}
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	if !c.state.closed && c.state.layout.Unmerged() >= restExtents { // Close waits for what has begun before
		c.start(c.state.layout.EarlyMerge(1), 0)
	}
}

// urgentEvery is the least time between checkpoints that are made to free space.
const urgentEvery = 2 * time.Second

// startForRoom begins a checkpoint if that may free space.
func (c *checkpointer) startForRoom() {
	if !hasHeadRoom(c.log) {
		return
	}
	now := int64(time.Since(c.life.opened))
	if last := c.lastForRoom.Load(); last > 0 && now-last < int64(urgentEvery) || !c.lastForRoom.CompareAndSwap(c.lastForRoom.Load(), now) {
		return
	}
	c.state.mu.Lock()
	next := c.state.layout.FullMerge()
	if next == nil && !c.deleter.hasPending() {
		next = c.state.layout.TrimMerge()
	}
	c.state.mu.Unlock()
	if next == nil {
		c.lastForRoom.Store(0)
	}
	c.start(next, restTurn)
}

// runUntil makes checkpoints, and returns when a head names the one that is the last. next is called under the lock, and returns nil if it
// is to be called later.
func (c *checkpointer) runUntil(ctx context.Context, next func() *layout.Merge, isLast func(*layout.Merge) bool) error {
	defer c.expedite(layout.AnySnapshot)()
	for last := false; !last; {
		var m *layout.Merge
		if err := c.state.await(ctx, func() bool { m = next(); return m != nil }); err != nil {
			return err
		}
		last = isLast(m)
		c.start(m, restTurn)
		if err := c.state.await(ctx, func() bool { return !c.state.layout.Merging() }); err != nil {
			return err
		}
	}
	return nil
}

// expedite has checkpoints hurry until that of the snapshot of this name is made, or until end.
func (c *checkpointer) expedite(snapshot string) (end func()) {
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	c.state.layout.BeginAwaiting(snapshot)
	return func() {
		c.state.mu.Lock()
		c.state.layout.EndAwaiting(snapshot)
		c.state.mu.Unlock()
		c.wakeHeads() // the next checkpoint may catch up
	}
}

// committed finishes a checkpoint that a committed head names. In the background, it stores the
// second copy, and then hands the dropped objects to the deleter. The caller holds state.mu.
func (c *checkpointer) committed(checkpoint format.Number, dropped []layout.Dropped) {
	object := c.uncommitted
	c.uncommitted = nil
	c.deleter.produce(func() {
		c.upload.putCopy(format.KindCopy, checkpoint, object)
		c.deleter.enqueue(checkpoint, dropped)
	})
}
