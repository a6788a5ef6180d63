package etcd

import (
	"context"
	"errors"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/gravenio/graven/internal/wait"
)

// maxAttempts limits how often a transaction is retried with new reads.
const maxAttempts = 12

// Retry calls try until it reports done, with random pauses, and returns conflict after too many
// attempts. It also retries after ErrLeaseLost.
func Retry(ctx context.Context, conflict error, try func() (done bool, err error)) error {
	pauses := wait.Backoff(time.Millisecond, 50*time.Millisecond)
	pauses.RandomizationFactor = 1 // so that the writers of one record don't meet again
	for i := range maxAttempts {
		if i > 0 {
			if err := wait.Sleep(ctx, pauses.NextBackOff()); err != nil {
				return WrapError(ctx, "retry", err)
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

// Backoff returns the pauses between the attempts of a loop that needs etcd.
func Backoff() backoff.ExponentialBackOff { return wait.Backoff(50*time.Millisecond, 2*time.Second) }
