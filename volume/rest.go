package volume

import (
	"sync/atomic"
	"time"
)

// A host has many volumes, and few of them are busy at a time. So a volume gives back the memory of a burst when that is over.

const (
	calmTime  = 5 * time.Second
	calmBytes = 16 << 20 // a volume is calm if it has moved fewer in that time
	coldTimes = 4        // after so many of these without a read from the store, the caches shrink

	restPages   = 256       // what stays in the caches then
	restFronts  = 64        // the same
	restExtents = 128 << 10 // behind the checkpoint: for more, a volume that is nearly idle makes the next one
)

// resting notices what a volume does.
type resting struct {
	bytes atomic.Uint64 // that requests and objects had since the last look
	read  atomic.Bool   // the store was read since then
	wake  chan struct{} // capacity 1
}

// notes counts bytes that were read, written or stored.
func (r *resting) notes(n uint64) {
	if r.bytes.Add(n+1) == n+1 {
		wake(r.wake)
	}
}

func (r *resting) notesRead() {
	if !r.read.Load() {
		r.read.Store(true)
		r.notes(0)
	}
}

// rests gives memory back whenever the volume is calm, until it ends. It does not run while nothing happens.
func (v *Volume) rests() {
	used, unread := uint64(calmBytes), 0 // bytes since buffers were last given back; times without a read
	for {
		select {
		case <-time.After(calmTime):
		case <-v.life.ctx.Done():
			return
		}
		moved := v.rest.bytes.Swap(0)
		if used, unread = used+moved, unread+1; v.rest.read.Swap(false) {
			unread = 0
		}
		if moved >= calmBytes {
			continue
		}
		if moved < calmBytes/16 {
			v.checkpoints.startToShrinkIndex()
		}
		used += v.giveBack(unread)
		if used >= calmBytes/4 {
			used = 0
			v.opts.Rested()
		}
		if moved > 0 || unread < coldTimes {
			continue
		}
		select {
		case <-v.rest.wake:
		case <-v.life.ctx.Done():
			return
		}
	}
}

// giveBack drops what a calm volume does not need, whose store was not read for some times. It returns how many bytes that leaves to the garbage collector.
func (v *Volume) giveBack(unread int) uint64 {
	v.release()
	before := v.memory()
	if unread >= coldTimes {
		v.ahead.sequences.forget()
		v.reader.pageCache.Resize(restPages)
		v.reader.pageCache.Resize(v.limits.pages)
		v.reader.fronts.Resize(restFronts)
		v.reader.fronts.Resize(v.limits.fronts)
		v.reader.trees.Purge()
	}
	v.ahead.dropUnwanted()
	after := v.memory()
	return max(before.Caches+before.Buffers, after.Caches+after.Buffers) - after.Caches - after.Buffers
}

// release gives back the memory of what the log no longer needs.
func (v *Volume) release() {
	if l, ok := v.log.(Releaser); ok {
		l.Release(v.limits.behind)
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
