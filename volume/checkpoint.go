package volume

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// # Checkpoints
//
// A head says which segments are valid, but not where each block is. Without checkpoints, an open
// would have to read the directory of every segment ever written, and no segment could be deleted.
// A checkpoint is an object with the top level of the map, a table of the objects that the volume
// needs, and the list of snapshots. The pages of the map are in page objects. They are copied on
// write, so a checkpoint shares its unchanged pages with its predecessor and with snapshots.
//
// Checkpoints also carry every change that is not a write: a snapshot's map, a clone's hold, a
// resize, a rollback, a flatten, and the result of garbage collection.
//
// # Invariants
//
//   - At most one checkpoint is in progress, from the layout.Merge until the head that names it is
//     committed. It is built from a private copy of its predecessor, so reads and writes continue.
//   - A checkpoint is stored after all objects that it references, and takes effect only when a
//     head names it. A crash or a fence before that leaves only orphans, which a sweep finds.
//   - The second copy is stored only after that head. A recovery without the log therefore knows
//     that a checkpoint with a second copy was committed. Only a full store goes without the copy.
//   - An object is deleted only after the checkpoint that dropped it is committed and, with
//     Options.Reports, registered. The registered checkpoint thus has all of its objects.
//   - A block keeps its reference when the collector moves it. Only the table changes, so the maps
//     of snapshots stay valid. A read that loses the race with a deletion gets errMoved, and
//     locates its blocks again.
//   - Only a map proves that a block is dead. The counts in the table merely select candidates.
//
// # Triggers
//
//	startIfDue          after each head: enough segments, a snapshot change, or a hold
//	startForGarbage     the volume is idle, and has enough garbage for the fill of its store
//	startForRoom        the store is full: it also compresses; as a last resort, trims overtake writes
//	startEarly          a migration needs a quick open
//	startToShrinkIndex  a quiet volume has a large index
//	startToFlatten      a flatten has copied objects
//	runUntil            a resize, a rollback or Rewrap
//	Volume.Tidy         a command collects garbage now
//	compressor          cold objects are to be compressed or expanded; Volume.Compact does that now
//
// # Steps
//
//  1. A trigger gets a layout.Merge under state.mu, and passes it to checkpointer.start.
//  2. merger.run reads the pages that the new segments change, and stores their new versions. It
//     also rewrites the live pages of sparse page objects.
//  3. merger.forgetDeleted removes the deleted snapshots that no clone or reader still needs.
//     merger.unshare records the progress of a flatten, which may also have objects to encrypt.
//  4. The collector copies the live blocks of sparse objects into merged objects, within a budget.
//     Before that, it may compress or expand objects (convert.go).
//     Steps 3 and 4 stop early when the next checkpoint is due, or when a caller waits for this
//     checkpoint (backlog.go). Step 4 gives way to the guests of its disks (giveway.go).
//  5. The merger stores the map of a map-only snapshot and then the checkpoint, and wakes the head
//     writer.
//  6. The head writer commits a head that names the checkpoint. Reads now use the new map.
//  7. checkpointer.committed stores the second copy, and passes the dropped objects to the deleter.
//  8. The caller registers the checkpoint, and calls Volume.Reported. The deleter deletes them.
//
// # Rejected alternatives
//
//   - A collector that runs beside checkpoints would shorten the wait for them, but it could move
//     a block just when a new hold pins the block. As a step of the checkpoint, it sees all holds.
//   - New references for moved blocks would make the collector rewrite pages all over the map.
//   - Deleting by reference counts would turn one accounting error into data loss.
//   - Incremental checkpoints would be smaller, but each reader would need a chain of them.
//
// docs/internals/design.md has these decisions, under "A checkpoint for which a client waits
// collects no garbage", "Blocks keep their references when they are moved", "Large disks have
// run-length encoded checkpoints" and "Nothing is deleted before a newer checkpoint is registered".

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
	tight     func() bool // see Options.Tight

	gc          collector          // used only by the checkpoint in progress
	uncommitted []storedCheckpoint // what merger.run has stored, and no head names yet; guarded by state.mu
	outdated    []format.Ref       // see merger.outdated; the same
	copied      uint64             // the highest checkpoint that is done with its second copy; the same
	lastForRoom atomic.Int64       // startForRoom's last start, in ns since the open
	dropping    atomic.Int64       // bytes of dropped objects on their way to the deleter

	encrypting atomic.Pointer[encryptTurn] // for the next checkpoint
}

func newCheckpointer(life lifetime, o *Options, l limits, io checkpointIO, d *deleter, wakeHeads func()) *checkpointer {
	return &checkpointer{
		checkpointIO: io, life: life, log: o.Log, limits: l, deleter: d, wakeHeads: wakeHeads, tight: o.Tight,
		gc: collector{
			checkpointIO: io, rate: o.CollectRate, turn: o.Turn,
			degraded: o.Degraded, convertPace: newPace(o.CollectRate),
		},
	}
}

// startIfDue starts a checkpoint if one is due and none is in progress.
func (c *checkpointer) startIfDue() {
	c.noteFill()
	c.state.mu.Lock()
	next := c.state.layout.NextMerge()
	c.state.mu.Unlock()
	c.start(next, 0)
}

// noteFill tells the layout whether the store is tight, and reports that.
func (c *checkpointer) noteFill() (tight bool) {
	if c.tight == nil {
		return false
	}
	tight = c.tight()
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	c.state.layout.SetTight(tight)
	return tight
}

// startForGarbage starts a checkpoint of an idle volume if that is likely to free space. It returns when to call it
// again, or 0 if nothing changes before the next head.
func (c *checkpointer) startForGarbage() (again time.Duration) {
	if c.noteFill() && !c.deleter.isIdle() { // merged objects would take the room that is about to be freed
		return tightAfter
	}
	if hasHeadRoom(c.log) {
		c.state.mu.Lock()
		next := c.state.layout.RestMerge()
		c.state.mu.Unlock()
		c.build(&merger{Merge: next, collectTime: idleCollectTime, unhurried: true})
	}
	if c.tight == nil {
		return 0
	}
	return idleAfter // other volumes may fill the store
}

// start builds a checkpoint in the background, unless next is nil. collectTime sets the budget of
// its garbage collection on an idle volume. If it is 0, the budget follows the guest's writes.
func (c *checkpointer) start(next *layout.Merge, collectTime time.Duration) {
	c.build(&merger{Merge: next, collectTime: collectTime})
}

// build is start for a merger that has its options.
func (c *checkpointer) build(m *merger) {
	next := m.Merge
	if next == nil {
		return
	}
	c.life.running.Go(func() {
		m.checkpointIO, m.gc, m.limits = c.checkpointIO, &c.gc, c.limits
		m.encrypt = c.encrypting.Swap(nil)
		stored, err := m.run(c.life.ctx)
		if err != nil {
			return // the volume has ended
		}
		c.state.mu.Lock()
		c.state.layout.Merged(next.Name(), next)
		c.uncommitted, c.outdated = stored, m.outdated
		c.state.mu.Unlock()
		c.wakeHeads()
	})
}

// buildAndAwait is build that returns when a committed head names the checkpoint. The caller may then read the merger.
func (c *checkpointer) buildAndAwait(ctx context.Context, m *merger) error {
	c.build(m)
	return c.state.await(ctx, func() bool { return c.state.layout.Head().Checkpoint != m.Before })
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
	mayCompress := c.deleter.lastRefusal() == nil // else the store would keep the data in both forms
	c.state.mu.Lock()
	if c.state.layout == nil { // the open stores the first checkpoint, so nothing can be freed
		c.state.mu.Unlock()
		return
	}
	next := c.state.layout.FullMerge(mayCompress)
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

// committed finishes a checkpoint that a committed head names. In the background, it evicts what
// the checkpoint has replaced from the caches, stores the second copy, and then hands the dropped
// objects to the deleter. The caller holds state.mu.
func (c *checkpointer) committed(checkpoint format.Number, dropped []layout.Dropped) {
	stored, outdated := c.uncommitted, c.outdated
	c.uncommitted, c.outdated = nil, nil
	var bytes int64
	for _, o := range dropped {
		bytes += o.Size
	}
	c.dropping.Add(bytes)
	c.gc.moved.Store(0)
	c.deleter.produce(func() {
		c.reader.evict(outdated, dropped)
		for _, s := range stored {
			c.upload.putCopy(format.KindCopy, s.number, s.object)
		}
		c.deleter.enqueue(checkpoint, dropped)
		c.dropping.Add(-bytes)
		c.noteCopied(checkpoint)
	})
}

// superseded returns the bytes of garbage that neither the layout nor the deleter knows: the old places of moved blocks
// until their checkpoint is committed, and then the objects that it has dropped.
func (c *checkpointer) superseded() uint64 { return uint64(c.gc.moved.Load() + c.dropping.Load()) }

// noteCopied wakes [Volume.Rewrap], unless the volume's end has cut the second copy short.
func (c *checkpointer) noteCopied(checkpoint format.Number) {
	if c.life.ctx.Err() != nil || c.state.top().Keys == nil {
		return
	}
	c.state.mu.Lock()
	c.copied = max(c.copied, checkpoint.Number)
	c.state.mu.Unlock()
	c.state.broadcast()
}
