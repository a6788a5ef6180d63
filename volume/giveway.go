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
	if blocks == 0 {
		return
	}
	defer func() { m.moves++ }()
	left := time.Duration(slowestShare * float64(blocks*block) / float64(gc.rate) * float64(time.Second))
	for ; left > 0 && gc.reader.meter.isBusy() && !gc.isUrgent(m); left -= lookEvery {
		if wait.Sleep(ctx, min(left, lookEvery)) != nil {
			return
		}
	}
}

// isUrgent reports whether writes, a caller or the next checkpoint depend on the collection.
func (gc *collector) isUrgent(m *merger) bool {
	if m.IsForRoom() || gc.reader.store.health.fullSince(time.Time{}) {
		return true
	}
	gc.state.mu.Lock()
	defer gc.state.mu.Unlock()
	l := gc.state.layout
	return m.moves < movesPerSegment*(l.Behind()-m.NewSegments()) || l.Awaited() || l.Due()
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
