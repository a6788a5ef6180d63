package volume

import (
	"errors"
	"time"
)

// A clone, the reader of a new snapshot and a resize wait for a checkpoint. Such a checkpoint puts off freeing space, and the next one catches up.
const (
	// mostPutOff is how many checkpoints in a row do that. The next one moves blocks for ownTurn, whoever waits: else frequent backups would
	// let the store grow without an end.
	mostPutOff = 8
	ownTurn    = 2 * time.Second
)

var errPutOff = errors.New("somebody waits for the checkpoint")

// backlog is what checkpoints have put off.
type backlog struct {
	checkpoints int // how many in a row
	blocks      int // that they could have moved
	rate        int // at which, in bytes a second
}

// yields reports whether the checkpoint has to be finished now, and leave the space that it could free to the next one.
func (gc *collector) yields(m *merger) bool {
	if !m.PutOff && !m.IsForRoom() && (gc.backlog.checkpoints < mostPutOff || m.hadTurn()) {
		gc.state.mu.Lock()
		m.PutOff = gc.state.layout.Awaited()
		gc.state.mu.Unlock()
	}
	return m.PutOff
}

func (m *merger) hadTurn() bool { return !m.moving.IsZero() && time.Since(m.moving) >= ownTurn }

// carryOver notes for the next checkpoint what this one has not moved of its budget.
func (gc *collector) carryOver(m *merger, blocks, rate int) {
	switch b := &gc.backlog; {
	case !m.PutOff:
		*b = backlog{}
	case m.hadTurn():
		*b = backlog{0, blocks, rate}
	default:
		*b = backlog{b.checkpoints + 1, blocks, rate}
	}
}
