package volume

import (
	"errors"
	"time"
)

// A clone, the reader of a new snapshot and a resize wait for a checkpoint. Such a checkpoint
// defers garbage collection, and the next checkpoint catches up.
const (
	// maxDeferred is how many consecutive checkpoints may defer it. The next checkpoint collects
	// for minCollectTime even if a caller waits. Otherwise frequent backups would let the store
	// grow without bound.
	maxDeferred    = 8
	minCollectTime = 2 * time.Second
)

var errDeferred = errors.New("garbage collection is deferred: a caller waits for the checkpoint")

// backlog is the garbage collection that checkpoints have deferred.
type backlog struct {
	checkpoints int // consecutive checkpoints that have deferred it
	blocks      int // their unused budget
	rate        int // their rate, in bytes a second
}

// yields reports whether the checkpoint must finish now, and defer garbage collection.
func (gc *collector) yields(m *merger) bool {
	if !m.PutOff && !m.IsForRoom() && (gc.backlog.checkpoints < maxDeferred || m.collectedEnough()) {
		gc.state.mu.Lock()
		m.PutOff = gc.state.layout.Awaited()
		gc.state.mu.Unlock()
	}
	return m.PutOff
}

func (m *merger) collectedEnough() bool {
	return !m.moving.IsZero() && time.Since(m.moving) >= minCollectTime
}

// carryOver passes the unused budget of a deferred collection on to the next checkpoint.
func (gc *collector) carryOver(m *merger, blocks, rate int) {
	switch b := &gc.backlog; {
	case !m.PutOff:
		*b = backlog{}
	case m.collectedEnough():
		*b = backlog{0, blocks, rate}
	default:
		*b = backlog{b.checkpoints + 1, blocks, rate}
	}
}
