package etcd

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// maxAttempts limits how often a transaction is retried with new reads.
const maxAttempts = 12

// Retry calls try until it reports done, with random pauses, and returns conflict after too many
// attempts. It also retries after ErrLeaseLost.
func Retry(ctx context.Context, conflict error, try func() (done bool, err error)) error {
	for i := range maxAttempts {
		if i > 0 {
			if err := pause(ctx, i); err != nil {
				return err
			}
		}
		done, err := try()
		switch {
		case errors.Is(err, ErrLeaseLost) && i < maxAttempts-1:
		case done || err != nil:
			return err
		}
	}
	return conflict
}

// pause sleeps for a random time that grows with the attempts, up to 100 ms.
func pause(ctx context.Context, attempt int) error {
	limit := min(100*time.Millisecond, time.Millisecond<<min(attempt, 10))
	return WrapError(ctx, "retry", wait.Sleep(ctx, rand.N(limit)))
}

// Backoff grows from 50 ms to 2 s.
func Backoff(attempt int) time.Duration {
	return min(2*time.Second, 50*time.Millisecond<<min(attempt-1, 6))
}
