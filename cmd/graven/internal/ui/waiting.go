package ui

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/fault"
)

// errTimeout is the cause when --timeout has ended a context.
var errTimeout = errors.New("--timeout has passed")

// TimeoutFlag adds --timeout to a command that may have to wait for daemons.
func TimeoutFlag(f *pflag.FlagSet, d *time.Duration) {
	DurationVar(f, d, "timeout", 0, "fail after this time, such as 30s (default never)")
}

// WithTimeout applies the value of --timeout to a context; 0 means no limit.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc, error) {
	switch {
	case d < 0:
		return nil, nil, fault.Invalidf("--timeout is %v: must not be negative", d)
	case d == 0:
		ctx, cancel := context.WithCancel(ctx)
		return ctx, cancel, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, d, errTimeout)
	return ctx, cancel, nil
}
