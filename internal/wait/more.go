package wait

import "context"

type moreKey struct{}

// ForMore returns a context for appends that another append follows at once. The log's writer then
// waits for that append and sends both in one message, so that each replica syncs once.
//
// The hint travels in a context, because it passes several interfaces that other programs implement.
// A caller that breaks its word loses no data: the writer also sends a record when somebody waits for
// it.
func ForMore(ctx context.Context) context.Context { return context.WithValue(ctx, moreKey{}, true) }

// MoreFollows reports whether ctx comes from [ForMore].
func MoreFollows(ctx context.Context) bool { return ctx.Value(moreKey{}) != nil }
