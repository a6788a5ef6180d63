package etcd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Errors that package store publishes.
var (
	ErrUnavailable = errors.New("store: etcd is unavailable")
	ErrNoSpace     = errors.New("store: etcd has no space left")
	ErrCompacted   = errors.New("store: revision has been compacted")
)

var errCallTimeout = errors.New("etcd did not answer in time")

// ErrLeaseLost says that nothing was written because etcd, after a restore, no longer has a key's
// lease. The next attempt uses a new lease.
var ErrLeaseLost = fmt.Errorf("%w: etcd has lost a lease; try again", ErrUnavailable)

// WrapError converts an error of etcd's client: to the cause if the caller's context has ended,
// otherwise to one that wraps ErrUnavailable, ErrNoSpace or ErrCompacted. A request that exceeds
// etcd's limits has none of these kinds, because a retry can't help.
func WrapError(ctx context.Context, op string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrCompacted), errors.Is(err, rpctypes.ErrFutureRev):
		return fmt.Errorf("%s: %w: %w", op, ErrCompacted, err)
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fmt.Errorf("%s: %w: %w", op, ErrNoSpace, ErrUnavailable)
	case errors.Is(err, rpctypes.ErrTooManyOps), errors.Is(err, rpctypes.ErrRequestTooLarge):
		return fmt.Errorf("%s: %w: raise etcd's --max-txn-ops or --max-request-bytes", op, err)
	case ctx.Err() != nil && !errors.Is(context.Cause(ctx), errCallTimeout):
		return fmt.Errorf("%s: %w", op, context.Cause(ctx))
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w: %w", op, ErrUnavailable, errCallTimeout)
	default:
		return fmt.Errorf("%s: %w: %w", op, ErrUnavailable, err)
	}
}

// WriteFailed converts the error of a write that failed or whose answer was lost. Later writes use
// new shared leases.
func (c *Client) WriteFailed(ctx context.Context, op string, err error) error {
	c.DropSharedLeases()
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return fmt.Errorf("%s: %w", op, ErrLeaseLost)
	}
	return WrapError(ctx, op, err)
}

// EndpointError says which rule an endpoint breaks, and what to do.
type EndpointError struct{ Rule string }

func (e *EndpointError) Error() string { return "etcd endpoints: " + e.Rule }

func badEndpoint(format string, args ...any) error {
	return &EndpointError{Rule: fmt.Sprintf(format, args...)}
}
