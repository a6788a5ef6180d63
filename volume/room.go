package volume

import (
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/internal/reserve"
)

// logSpace is the part of a [Log] that tells how many bytes are free.
type logSpace interface{ Free() uint64 }

// hasHeadRoom reports whether the log has space for the head of an optional checkpoint. The other
// half of the reserve must stay free, or the log could never be trimmed again.
func hasHeadRoom(log logSpace) bool { return log.Free() > headReserve/2 }

// storeIsFull responds to an object that the store has refused for lack of space.
func (v *Volume) storeIsFull() {
	v.checkpoints.startForRoom()
	v.state.broadcast() // waiting writes now fail, unless space is about to be freed
}

// errFull returns ErrFull. A job gets the store's words, too: it is refused while guests still have room.
func (v *Volume) errFull() error {
	h := &v.store.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if v.packer.class != reserve.Background || h.refusal == nil {
		return ErrFull
	}
	return fmt.Errorf("%w: %w", ErrFull, h.refusal)
}

// unlessFull returns a context that ends with ErrFull when the store is full and no space is being
// freed. A caller that waits for the store would otherwise wait forever.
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
			if why = v.errFull(); v.state.layout.UnstoredSnapshot() != nil {
				why = fmt.Errorf("%w: snapshot %s needs writes for which the store has no room", why, v.state.layout.UnstoredSnapshot().Name)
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
