package apiclient

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"
)

type (
	repeatableKey struct{}
	timeoutKey    struct{}
	lostKey       struct{}
)

// Repeatable marks calls with the returned context as safe to repeat: if two servers carry
// them out, the second one changes nothing or refuses.
func Repeatable(ctx context.Context) context.Context {
	return context.WithValue(ctx, repeatableKey{}, true)
}

// WithTimeout sets the timeout of each attempt, instead of [Options.Timeout], for calls with
// the returned context.
func WithTimeout(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, timeoutKey{}, d)
}

// NoteLost returns a context for calls, and a function that reports whether an answer to one
// of them was lost. If so, a server may have carried out the request before another one
// answered it. For a DELETE, a 404 then means that the object was deleted. lost may be
// called at any time, from any goroutine.
func NoteLost(ctx context.Context) (noted context.Context, lost func() bool) {
	var flag atomic.Bool
	return context.WithValue(ctx, lostKey{}, &flag), flag.Load
}

// noteLost records that a server may have carried out the request without answering it.
func noteLost(ctx context.Context) {
	if flag, ok := ctx.Value(lostKey{}).(*atomic.Bool); ok {
		flag.Store(true)
	}
}

// canResend reports whether the request's body can be sent again.
func canResend(r *http.Request) bool {
	if upload := sourceOf(r); upload != nil {
		return !upload.hasBegun()
	}
	return r.Body == nil || r.GetBody != nil
}

// repeatable reports whether it is safe to send the request to two servers.
func repeatable(r *http.Request) bool {
	switch {
	case !canResend(r):
		return false
	case r.Method != http.MethodPost && r.Method != http.MethodPatch, r.Header.Get("Idempotency-Key") != "":
		return true
	}
	marked, _ := r.Context().Value(repeatableKey{}).(bool)
	return marked
}

// share returns the timeout of an attempt. attempts is how many may still follow, including
// this one; each gets an equal share of the time until the context's deadline.
func (c *Client) share(ctx context.Context, attempts int) time.Duration {
	d := c.o.Timeout
	if timeout, ok := ctx.Value(timeoutKey{}).(time.Duration); ok {
		d = timeout
	}
	if deadline, ok := ctx.Deadline(); ok {
		d = min(d, time.Until(deadline)/time.Duration(attempts))
	}
	return d
}
