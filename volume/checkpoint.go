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
	lastForRoom atomic.Int64 // startForRoom's last start, in ns since the open
}

func newCheckpointer(life lifetime, o *Options, l limits, io checkpointIO, d *deleter, wakeHeads func()) *checkpointer {
	return &checkpointer{
		checkpointIO: io, life: life, log: o.Log, limits: l, deleter: d, wakeHeads: wakeHeads,
		gc: collector{checkpointIO: io, rate: o.CollectRate},
	}
}

// startIfDue starts a checkpoint if one is due and none is in progress.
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
	c.start(next, idleCollectTime)
}

// start builds a checkpoint in the background, unless next is nil. collectTime sets the budget of
// its garbage collection on an idle volume. If it is 0, the budget follows the guest's writes.
func (c *checkpointer) start(next *layout.Merge, collectTime time.Duration) {
	if next == nil {
		return
	}
	c.life.running.Go(func() {
		m := &merger{Merge: next, checkpointIO: c.checkpointIO, gc: &c.gc, limits: c.limits, collectTime: collectTime}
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

// startEarly starts a checkpoint after few segments, so that the next open is quick.
func (c *checkpointer) startEarly() {
	if !hasHeadRoom(c.log) {
		return
	}
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	if !c.state.closed { // Close waits only for earlier goroutines
		c.start(c.state.layout.EarlyMerge(lightSegments), 0)
	}
}

// startToShrinkIndex starts a checkpoint if that frees a large part of the in-memory index.
func (c *checkpointer) startToShrinkIndex() {
	if !hasHeadRoom(c.log) {
		return
	}
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	if !c.state.closed && c.state.layout.Unmerged() >= idleExtents { // see startEarly
		c.start(c.state.layout.EarlyMerge(1), 0)
	}
}

// forRoomEvery is the minimum interval between checkpoints that free space in a full store.
const forRoomEvery = 2 * time.Second

// startForRoom starts a checkpoint if that may free space in a full store.
func (c *checkpointer) startForRoom() {
	if !hasHeadRoom(c.log) {
		return
	}
	now := int64(time.Since(c.life.opened))
	if last := c.lastForRoom.Load(); last > 0 && now-last < int64(forRoomEvery) || !c.lastForRoom.CompareAndSwap(c.lastForRoom.Load(), now) {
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
	c.start(next, idleCollectTime)
}

// runUntil builds checkpoints, and returns when a committed head names the checkpoint for which
// isLast is true. It calls next with state.mu held, and again later if next returns nil.
func (c *checkpointer) runUntil(ctx context.Context, next func() *layout.Merge, isLast func(*layout.Merge) bool) error {
	defer c.expedite(layout.AnySnapshot)()
	for last := false; !last; {
		var m *layout.Merge
		if err := c.state.await(ctx, func() bool { m = next(); return m != nil }); err != nil {
			return err
		}
		last = isLast(m)
		c.start(m, idleCollectTime)
		if err := c.state.await(ctx, func() bool { return !c.state.layout.Merging() }); err != nil {
			return err
		}
	}
	return nil
}

// expedite makes checkpoints defer garbage collection, until the named snapshot has its checkpoint
// or the caller calls end.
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
