package volume

import (
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// A host has many volumes, and few of them are busy at the same time. A volume therefore releases
// the memory of a burst when the burst is over.

const (
	quietTime  = 5 * time.Second
	quietBytes = 16 << 20 // a volume is quiet if it transfers less in quietTime
	coldTicks  = 4        // ticks without a store read, after which the caches shrink

	idlePages   = 256       // map pages that stay cached then
	idleFronts  = 64        // checksum tables that stay cached then
	idleExtents = 128 << 10 // a nearly idle volume with more unmerged extents checkpoints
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

	ring uint64 // the log's capacity

	bytes  atomic.Uint64 // of requests and objects, since the last tick
	read   atomic.Bool   // the store was read since the last tick
	wakeup wait.Signal
}

func newReclaimer(
	life lifetime, o *Options, rd *reader, ahead *prefetcher, memory func() Memory, shrinkIndex func(),
) reclaimer {
	log, _ := o.Log.(Releaser)
	return reclaimer{
		life: life, log: log, reader: rd, ahead: ahead, memory: memory, shrinkIndex: shrinkIndex, onRested: o.Rested,
		ring: o.Ring, wakeup: wait.NewSignal(),
	}
}

// noteBytes counts bytes that were read, written or stored.
func (rc *reclaimer) noteBytes(n uint64) {
	if rc.bytes.Add(n+1) == n+1 {
		rc.wakeup.Notify()
	}
}

func (rc *reclaimer) noteStoreRead() {
	if !rc.read.Load() {
		rc.read.Store(true)
		rc.noteBytes(0)
	}
}

// run releases memory whenever the volume is quiet, until the volume ends. It stops ticking while
// the volume is completely idle.
func (rc *reclaimer) run() {
	// Bytes since the last onRested; ticks without a store read.
	used, unread := uint64(quietBytes), 0
	for {
		select {
		case <-time.After(quietTime):
		case <-rc.life.ctx.Done():
			return
		}
		moved := rc.bytes.Swap(0)
		if used, unread = used+moved, unread+1; rc.read.Swap(false) {
			unread = 0
		}
		if moved >= quietBytes {
			continue
		}
		if moved < quietBytes/16 {
			rc.shrinkIndex()
		}
		used += rc.reclaim(unread)
		if used >= quietBytes/4 {
			used = 0
			rc.onRested()
		}
		if moved > 0 || unread < coldTicks {
			continue
		}
		select {
		case <-rc.wakeup:
		case <-rc.life.ctx.Done():
			return
		}
	}
}

// reclaim drops the memory that a quiet volume does not need. unread is the number of ticks without
// a store read. reclaim returns the bytes that it leaves to Go's garbage collector.
func (rc *reclaimer) reclaim(unread int) uint64 {
	rc.releaseLog()
	before := rc.memory()
	if unread >= coldTicks {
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
		rc.log.Release(rc.reader.allowance.Load().behind)
	}
}

// logTrimmed counts bytes that were trimmed from the log. If memory is short, it releases them now.
func (rc *reclaimer) logTrimmed(n uint64) {
	if rc.noteBytes(n); rc.reader.allowance.Load().log < rc.ring {
		rc.releaseLog()
	}
}
