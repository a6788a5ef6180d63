package wait

import (
	"context"
	"time"
)

// Signal wakes the one goroutine that receives from it. It remembers a wake-up while that goroutine
// is busy, and further wake-ups add nothing.
type Signal chan struct{}

// NewSignal returns a signal without a pending wake-up.
func NewSignal() Signal { return make(Signal, 1) }

// Notify wakes the receiver, now or when it next waits. It never blocks.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Sleep returns nil after a time or a wake-up, or the cause if ctx ends first. A nil signal never wakes.
func (s Signal) Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-s:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}
