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

// putsOff reports whether the checkpoint has to be finished now, and leave the space that it could free to the next one.
func (m *merger) putsOff() bool {
	if !m.PutOff && !m.IsForRoom() && (m.v.backlog.checkpoints < mostPutOff || m.hadTurn()) {
		m.v.state.mu.Lock()
		m.PutOff = m.v.state.layout.Awaited()
		m.v.state.mu.Unlock()
	}
	return m.PutOff
}

func (m *merger) hadTurn() bool { return !m.moving.IsZero() && time.Since(m.moving) >= ownTurn }

// leave notes for the next checkpoint what this one has not moved of its budget.
func (m *merger) leave(blocks, rate int) {
	switch b := &m.v.backlog; {
	case !m.PutOff:
		*b = backlog{}
	case m.hadTurn():
		*b = backlog{0, blocks, rate}
	default:
		*b = backlog{b.checkpoints + 1, blocks, rate}
	}
}

// awaiting has checkpoints hurry until that of the snapshot of this name is made, or until end.
func (v *Volume) awaiting(snapshot string) (end func()) {
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	v.state.layout.BeginAwaiting(snapshot)
	return func() {
		v.state.mu.Lock()
		v.state.layout.EndAwaiting(snapshot)
		v.state.mu.Unlock()
		wake(v.wakeHead) // the next checkpoint may catch up
	}
}
