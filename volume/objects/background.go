package objects

import "context"

type backgroundKey struct{}

// InBackground marks reads for which no client waits. A store may take some microseconds longer for them.
func InBackground(ctx context.Context) context.Context {
	return context.WithValue(ctx, backgroundKey{}, true)
}

// IsInBackground reports whether InBackground has marked a read.
func IsInBackground(ctx context.Context) bool { return ctx.Value(backgroundKey{}) != nil }
