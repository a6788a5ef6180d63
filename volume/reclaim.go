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

// reclaimer watches a volume's activity, and releases its memory when the volume is quiet.
type reclaimer struct {
	life        lifetime
	log         Releaser // nil if the log can't release memory
	reader      *reader
	ahead       *prefetcher
	memory      func() Memory
	shrinkIndex func()
	onRested    func() // see Options.Rested

	keepBehind       uint64 // see limits.behind
	logExceedsMemory bool

	bytes  atomic.Uint64 // of requests and objects, since the last tick
	read   atomic.Bool   // the store was read since the last tick
	wakeup chan struct{} // capacity 1
}

func newReclaimer(life lifetime, o *Options, l limits, rd *reader, ahead *prefetcher, memory func() Memory, shrinkIndex func()) reclaimer {
	log, _ := o.Log.(Releaser)
	return reclaimer{
		life: life, log: log, reader: rd, ahead: ahead, memory: memory, shrinkIndex: shrinkIndex, onRested: o.Rested,
		keepBehind: l.behind, logExceedsMemory: l.log < o.Ring, wakeup: make(chan struct{}, 1),
	}
}

// noteBytes counts bytes that were read, written or stored.
func (rc *reclaimer) noteBytes(n uint64) {
	if rc.bytes.Add(n+1) == n+1 {
		wake(rc.wakeup)
	}
}

func (rc *reclaimer) noteStoreRead() {
	if !rc.read.Load() {
		rc.read.Store(true)
		rc.noteBytes(0)
	}
}

// run gives memory back whenever the volume is calm, until it ends. It does not run while nothing happens.
func (rc *reclaimer) run() {
	used, unread := uint64(calmBytes), 0 // bytes since buffers were last given back; times without a read
	for {
		select {
		case <-time.After(calmTime):
		case <-rc.life.ctx.Done():
			return
		}
		moved := rc.bytes.Swap(0)
		if used, unread = used+moved, unread+1; rc.read.Swap(false) {
			unread = 0
		}
		if moved >= calmBytes {
			continue
		}
		if moved < calmBytes/16 {
			rc.shrinkIndex()
		}
		used += rc.reclaim(unread)
		if used >= calmBytes/4 {
			used = 0
			rc.onRested()
		}
		if moved > 0 || unread < coldTimes {
			continue
		}
		select {
		case <-rc.wakeup:
		case <-rc.life.ctx.Done():
			return
		}
	}
}

// reclaim drops what a calm volume does not need, whose store was not read for some times. It returns how many bytes that leaves to the garbage collector.
func (rc *reclaimer) reclaim(unread int) uint64 {
	rc.releaseLog()
	before := rc.memory()
	if unread >= coldTimes {
		rc.ahead.sequences.forget()
		rc.reader.shrinkCaches()
	}
	rc.ahead.dropUnwanted()
	after := rc.memory()
	return max(before.Caches+before.Buffers, after.Caches+after.Buffers) - after.Caches - after.Buffers
}

// releaseLog releases the memory of trimmed records.
func (rc *reclaimer) releaseLog() {
	if rc.log != nil {
		rc.log.Release(rc.keepBehind)
	}
}

// logTrimmed counts bytes that were trimmed from the log. If memory is short, it releases them now.
func (rc *reclaimer) logTrimmed(n uint64) {
	if rc.noteBytes(n); rc.logExceedsMemory {
		rc.releaseLog()
	}
}
