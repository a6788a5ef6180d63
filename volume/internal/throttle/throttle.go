package throttle

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// leastBurst makes up for timers that fire late. It is also the longest wait for a portion of a request's bytes.
const leastBurst = 100 * time.Millisecond

// Limits are a volume's limits. Zero is no limit.
type Limits struct {
	IOPS, BytesPerSecond int64
	// Burst is for how long clients may save what they leave unused.
	Burst time.Duration
}

// Throttle delays requests. Make it with New. A nil Throttle is not Limited.
type Throttle struct {
	buckets atomic.Pointer[buckets] // nil without limits
	turn    chan struct{}           // capacity 1; full while a request takes tokens
	waited  atomic.Int64            // nanoseconds
}

type buckets struct {
	Limits
	requests, bytes *rate.Limiter
	portion         int // bytes
	replaced        chan struct{}
}

// New returns a throttle without limits.
func New() *Throttle { return &Throttle{turn: make(chan struct{}, 1)} }

// Set replaces the limits. New limits begin with a whole burst.
func (t *Throttle) Set(l Limits) {
	old := t.buckets.Load()
	if old != nil && old.Limits == l {
		return
	}
	var next *buckets
	if l.IOPS > 0 || l.BytesPerSecond > 0 {
		next = &buckets{
			Limits: l, requests: bucket(l.IOPS, l.Burst), bytes: bucket(l.BytesPerSecond, l.Burst),
			portion: bucket(l.BytesPerSecond, leastBurst).Burst(), replaced: make(chan struct{}),
		}
	}
	if t.buckets.Store(next); old != nil {
		close(old.replaced)
	}
}

func bucket(perSecond int64, burst time.Duration) *rate.Limiter {
	if perSecond <= 0 {
		return rate.NewLimiter(rate.Inf, math.MaxInt32)
	}
	return rate.NewLimiter(rate.Limit(perSecond), int(math.Ceil(float64(perSecond)*max(burst, leastBurst).Seconds())))
}

// Limited reports whether there are limits.
func (t *Throttle) Limited() bool { return t != nil && t.buckets.Load() != nil }

// Waited returns for how long requests have waited so far. Waits that overlap count once.
func (t *Throttle) Waited() time.Duration { return time.Duration(t.waited.Load()) }

// Allow counts a request if it may pass at once.
func (t *Throttle) Allow(bytes int) bool {
	b := t.buckets.Load()
	if b == nil {
		return true
	}
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	default:
		return false
	}
	now := time.Now()
	return (b.IOPS <= 0 || b.requests.TokensAt(now) >= 1) && b.bytes.AllowN(now, bytes) && b.requests.AllowN(now, 1)
}

// Wait counts a request, and returns when it may pass, or with an error when ctx ends. It also
// returns once gone, which may be nil, reports that the request's client has left.
func (t *Throttle) Wait(ctx context.Context, bytes int, gone func() bool) error {
	if !t.Limited() {
		return nil
	}
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for requests := 1; ctx.Err() == nil; requests = 0 {
		b := t.buckets.Load()
		if b == nil {
			break
		}
		portion := min(bytes, b.portion)
		t.take(ctx, b, requests, portion)
		if bytes -= portion; bytes == 0 || gone != nil && gone() {
			break
		}
	}
	return context.Cause(ctx)
}

// take waits for tokens, or until the buckets are replaced.
func (t *Throttle) take(ctx context.Context, b *buckets, requests, bytes int) {
	now := time.Now()
	delay := max(b.requests.ReserveN(now, requests).DelayFrom(now), b.bytes.ReserveN(now, bytes).DelayFrom(now))
	if delay == 0 {
		return
	}
	select {
	case <-time.After(delay):
	case <-b.replaced:
	case <-ctx.Done():
	}
	t.waited.Add(int64(time.Since(now)))
}
