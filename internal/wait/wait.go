package wait

import (
	"context"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// Sleep returns nil after a time, or the cause if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error { return Signal(nil).Sleep(ctx, d) }

// Backoff returns pauses that double from first to longest. It returns a value, so that a call that succeeds at its
// first attempt allocates nothing.
func Backoff(first, longest time.Duration) backoff.ExponentialBackOff {
	return backoff.ExponentialBackOff{InitialInterval: first, Multiplier: 2, MaxInterval: longest}
}

// RandomBackoff is Backoff with pauses that vary by half, so that clients that have failed together don't return
// together.
func RandomBackoff(first, longest time.Duration) backoff.ExponentialBackOff {
	b := Backoff(first, longest)
	b.RandomizationFactor = 0.5
	return b
}

// PollPause returns how long to wait before the next poll. The pauses begin short, because most
// results take milliseconds, and grow to 100 ms.
func PollPause(begun time.Time) time.Duration {
	return min(100*time.Millisecond, time.Millisecond+time.Since(begun)/8)
}

// Background runs jobs until stop is called. Stop cancels the jobs, and waits for them.
func Background(ctx context.Context, jobs ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, f := range jobs {
		running.Go(func() { f(ctx) })
	}
	return func() { cancel(); running.Wait() }
}

// Unless returns what f returns, or an error when a context ends first. Then f runs on until the process ends.
func Unless[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
