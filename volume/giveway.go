package volume

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// A guest that reads much would share its disks with a collection that has no reason to hurry. The
// collector therefore waits for such a guest, as long as it keeps up with the guest's writes.
const (
	lookEvery       = 100 * time.Millisecond
	busyReads       = 64 // blocks that a busy guest reads from the store in that time
	slowestShare    = 16 // beside such a guest, the collector keeps this fraction of its rate
	movesPerSegment = 2  // objects that may be merged without waiting, for each new segment
)

// giveWay waits before an object of so many blocks is built, while the guest reads much.
func (gc *collector) giveWay(ctx context.Context, m *merger, blocks int) {
	defer func() { m.moves++ }()
	left := time.Duration(slowestShare * float64(blocks*block) / float64(gc.rate) * float64(time.Second))
	for ; left > 0 && gc.reader.meter.isBusy() && !gc.isUrgent(m); left -= lookEvery {
		if wait.Sleep(ctx, min(left, lookEvery)) != nil {
			return
		}
	}
}

// maxUnhurried is how long a collection takes turns before its checkpoint frees what it has moved so far.
const maxUnhurried = 30 * time.Second

// awaitTurn lets a collection for which nothing waits take turns with the other volumes of its disks. It returns false
// if the checkpoint should end instead. The collection of a volume that is being written takes no turns: it is a part
// of these writes, and as small as they are.
func (gc *collector) awaitTurn(ctx context.Context, m *merger) bool {
	if !m.unhurried || gc.turn == nil {
		return true
	}
	if m.moves > 0 && time.Since(m.moving) >= maxUnhurried {
		return false
	}
	left := m.worker.Pause(ctx, gc.turn)
	for ; left > 0 && !gc.isNeeded(m); left -= lookEvery {
		if wait.Sleep(ctx, min(left, lookEvery)) != nil {
			break
		}
	}
	return true
}

// isNeeded reports whether a full store, a caller or the next checkpoint depend on the collection.
func (gc *collector) isNeeded(m *merger) bool {
	if m.IsForRoom() || gc.reader.store.health.fullSince(time.Time{}) {
		return true
	}
	gc.state.mu.Lock()
	defer gc.state.mu.Unlock()
	return gc.state.layout.Awaited() || gc.state.layout.Due()
}

// isUrgent is isNeeded, or that the collection has fallen behind the guest's writes.
func (gc *collector) isUrgent(m *merger) bool {
	gc.state.mu.Lock()
	behind := gc.state.layout.Behind() - m.NewSegments()
	gc.state.mu.Unlock()
	return m.moves < movesPerSegment*behind || gc.isNeeded(m)
}

// readMeter tells whether clients read much from the store. It reads the clock only once for busyReads blocks.
type readMeter struct {
	opened    time.Time
	blocks    atomic.Uint64
	counted   atomic.Int64 // when blocks has last passed a multiple of busyReads, in ns since the open
	busyUntil atomic.Int64 // in ns since the open
}

func (m *readMeter) note(blocks uint64) {
	if m.blocks.Add(blocks)%busyReads >= blocks {
		return
	}
	now := int64(time.Since(m.opened))
	if now-m.counted.Swap(now) <= int64(lookEvery) {
		m.busyUntil.Store(now + int64(lookEvery))
	}
}

func (m *readMeter) isBusy() bool { return int64(time.Since(m.opened)) < m.busyUntil.Load() }
