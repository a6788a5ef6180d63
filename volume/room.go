package volume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// urgentEvery is the least time between checkpoints that are made to free space.
const urgentEvery = 2 * time.Second

// room is what an object has to leave in the store: some halves of the reserve, and bytes that are needed before it.
type room struct{ halves, more int }

// keepRoom returns an ErrFull if an object of n bytes would leave less. A store that can move to other disks decides itself, unless older objects wait.
func (u *uploader) keepRoom(n int, leave room) error {
	store, ok := u.store.backend.(objects.Roomy)
	itself := reserve.IsKeptBy(u.store.backend)
	if !ok || leave == (room{}) || n < reserve.Small || itself && leave.more == 0 {
		return nil
	}
	left, size, err := store.Room()
	switch {
	case err != nil, left == 0: // some file systems don't know: the store says itself when it is full
		return nil
	case left >= uint64(n+leave.more)+reserve.Bytes(size, leave.halves):
		return nil
	case itself:
		return errOlderFirst
	}
	return reserve.ErrReached
}

var errOlderFirst = errors.New("the store is nearly full, and older segments get its room first")

// logSpace is the part of a [Log] that tells how many bytes are free.
type logSpace interface{ Free() uint64 }

// hasHeadRoom reports whether the log has room for the heads of checkpoints that nothing else needs. Without the rest of the reserve, the log
// could never be trimmed again.
func hasHeadRoom(log logSpace) bool { return log.Free() > headReserve/2 }

// storeIsFull responds to an object that the store has refused for lack of space.
func (v *Volume) storeIsFull() {
	v.checkpoints.startForRoom()
	v.state.broadcast() // waiting writes now fail, unless space is about to be freed
}

// startForRoom begins a checkpoint if that may free space.
func (c *checkpointer) startForRoom() {
	if !hasHeadRoom(c.log) {
		return
	}
	now := int64(time.Since(c.life.opened))
	if last := c.lastForRoom.Load(); last > 0 && now-last < int64(urgentEvery) || !c.lastForRoom.CompareAndSwap(c.lastForRoom.Load(), now) {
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
	c.start(next, restTurn)
}

// unlessFull returns a context that ends with an ErrFull when the store is full, and nothing is being freed: what waits for the store would wait for ever.
func (v *Volume) unlessFull(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var upto, checkpoint uint64
		why, since := ErrFull, time.Now()
		err := v.state.await(ctx, func() bool {
			if h := v.state.layout.Head(); h.Upto != upto || h.Checkpoint.Number != checkpoint {
				upto, checkpoint, since = h.Upto, h.Checkpoint.Number, time.Now()
			}
			if why = ErrFull; v.state.layout.UnstoredSnapshot() != nil {
				why = fmt.Errorf("%w: snapshot %s needs writes for which the store has no room", ErrFull, v.state.layout.UnstoredSnapshot().Name)
			}
			return v.isFullSince(since)
		})
		if err == nil {
			cancel(why)
		}
	}()
	return ctx, func() {
		cancel(nil)
		<-done
	}
}
