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
func (v *Volume) keepRoom(n int, leave room) error {
	store, ok := v.store.(objects.Roomy)
	itself := reserve.IsKeptBy(v.store)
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

// hasHeadRoom reports whether the log has room for the heads of checkpoints that nothing else needs. Without the rest of the reserve, the log
// could never be trimmed again.
func (v *Volume) hasHeadRoom() bool { return v.log.Free() > headReserve/2 }

// mergeForRoom begins a checkpoint if that may free space.
func (v *Volume) mergeForRoom() {
	if !v.hasHeadRoom() {
		return
	}
	now := int64(time.Since(v.opened))
	if last := v.urgent.Load(); last > 0 && now-last < int64(urgentEvery) || !v.urgent.CompareAndSwap(v.urgent.Load(), now) {
		return
	}
	v.mu.Lock()
	if v.layout == nil { // the open stores the first checkpoint, so nothing can be freed
		v.mu.Unlock()
		return
	}
	next := v.layout.FullMerge()
	if next == nil && !v.freer.some() {
		next = v.layout.TrimMerge()
	}
	v.mu.Unlock()
	if next == nil {
		v.urgent.Store(0)
	}
	v.merge(next, restTurn)
}

// unlessFull returns a context that ends with an ErrFull when the store is full, and nothing is being freed: what waits for the store would wait for ever.
func (v *Volume) unlessFull(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var upto, checkpoint uint64
		why, since := ErrFull, time.Now()
		err := v.await(ctx, func() bool {
			if h := v.layout.Head(); h.Upto != upto || h.Checkpoint.Number != checkpoint {
				upto, checkpoint, since = h.Upto, h.Checkpoint.Number, time.Now()
			}
			if why = ErrFull; v.layout.UnstoredSnapshot() != nil {
				why = fmt.Errorf("%w: snapshot %s needs writes for which the store has no room", ErrFull, v.layout.UnstoredSnapshot().Name)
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
