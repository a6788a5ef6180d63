package store

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

var errCallTimeout = errors.New("etcd did not answer in time")

// errLeaseLost says that nothing was written, because etcd does not have the lease for a key: etcd
// was rolled back. The next attempt uses a new lease.
var errLeaseLost = fmt.Errorf("%w: etcd has lost a lease; try again", ErrUnavailable)

// fail converts an error of etcd's client: to the cause if the caller's context has ended,
// otherwise to one that wraps ErrUnavailable, ErrNoSpace or ErrCompacted.
func fail(ctx context.Context, op string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrCompacted), errors.Is(err, rpctypes.ErrFutureRev):
		return fmt.Errorf("%s: %w: %w", op, ErrCompacted, err)
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fmt.Errorf("%s: %w: %w", op, ErrNoSpace, ErrUnavailable)
	case ctx.Err() != nil && !errors.Is(context.Cause(ctx), errCallTimeout):
		return fmt.Errorf("%s: %w", op, context.Cause(ctx))
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w: %w", op, ErrUnavailable, errCallTimeout)
	default:
		return fmt.Errorf("%s: %w: %w", op, ErrUnavailable, err)
	}
}

// refused converts the error of a write that failed or whose answer was lost. Later writes use new
// shared leases.
func (c *etcdClient) refused(ctx context.Context, op string, err error) error {
	c.dropLeases()
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return fmt.Errorf("%s: %w", op, errLeaseLost)
	}
	return fail(ctx, op, err)
}

// endpointError says which rule an endpoint breaks, and what to do.
type endpointError struct{ Rule string }

func (e *endpointError) Error() string { return "etcd endpoints: " + e.Rule }

func badEndpoint(format string, args ...any) error {
	return &endpointError{Rule: fmt.Sprintf(format, args...)}
}
