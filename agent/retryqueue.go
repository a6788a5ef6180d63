package agent

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/gravenio/graven/internal/wait"
)

// Bounds of a retryQueue.
const (
	maxWaiting     = 64               // queued items; the control plane requests others again
	maxBackoffs    = 1024             // items whose backoff is remembered
	firstBackoff   = time.Second      // backoff after a failure
	longestBackoff = time.Minute      // and after several
	doneBackoff    = 30 * time.Second // after a success: a server may not know of it yet
)

// retryQueue holds work that the control plane requests again and again until it is done. One item
// runs at a time, and is not repeated before its backoff has ended.
type retryQueue[T any, K comparable] struct {
	key     func(T) K   // tells an item from others
	subject func(T) K   // what it works on; nothing is queued for the subject of the running item
	wake    wait.Signal // the queue is not empty

	mu       sync.Mutex
	running  *T // nil for none
	waiting  []T
	backoffs map[K]retry
}

// retry is the backoff of an item; the zero value if the item has not run.
type retry struct {
	until  time.Time
	pauses *backoff.ExponentialBackOff
}

func newRetryQueue[T any, K comparable](key, subject func(T) K) *retryQueue[T, K] {
	return &retryQueue[T, K]{key: key, subject: subject, wake: wait.NewSignal(), backoffs: map[K]retry{}}
}

// asked replaces the queue by the items that the control plane requests now. It never waits.
func (q *retryQueue[T, K]) asked(items []T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now, wanted := time.Now(), map[K]bool{}
	for _, item := range items {
		wanted[q.key(item)] = true
	}
	maps.DeleteFunc(q.backoffs, func(k K, r retry) bool { return !wanted[k] && now.Sub(r.until) > longestBackoff })
	due := func(item T) time.Time { return q.backoffs[q.key(item)].until }

	var ready []T
	for _, item := range slices.Concat(q.waiting, items) { // items that wait already keep their order
		runs := q.running != nil && q.subject(*q.running) == q.subject(item)
		if wanted[q.key(item)] && !runs && !now.Before(due(item)) {
			ready = append(ready, item)
			delete(wanted, q.key(item))
		}
	}
	// The item that has waited longest comes first, so items that keep failing can't starve the others.
	slices.SortStableFunc(ready, func(a, b T) int { return due(a).Compare(due(b)) })
	if q.waiting = ready[:min(len(ready), maxWaiting)]; len(q.waiting) > 0 {
		q.wake.Notify()
	}
}

// run calls do for the queued items until ctx ends.
func (q *retryQueue[T, K]) run(ctx context.Context, do func(context.Context, *T) error) error {
	for ctx.Err() == nil {
		if item, ok := q.next(); ok {
			q.finished(&item, do(ctx, &item))
			continue
		}
		select {
		case <-q.wake:
		case <-ctx.Done():
		}
	}
	return nil
}

// next takes the first item, which counts as running until it is finished.
func (q *retryQueue[T, K]) next() (item T, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return item, false
	}
	item, q.waiting = q.waiting[0], q.waiting[1:]
	q.running = &item
	return item, true
}

// finished starts the backoff.
func (q *retryQueue[T, K]) finished(item *T, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running = nil
	r, known := q.backoffs[q.key(*item)]
	if !known {
		q.forget()
		r.pauses = &backoff.ExponentialBackOff{
			InitialInterval: firstBackoff, RandomizationFactor: 0.3, Multiplier: 2, MaxInterval: longestBackoff,
		}
	}
	if err == nil {
		r.pauses.Reset()
		r.until = time.Now().Add(doneBackoff)
	} else {
		r.until = time.Now().Add(r.pauses.NextBackOff())
	}
	q.backoffs[q.key(*item)] = r
}

// forget removes the backoff that ends first, if there are too many.
func (q *retryQueue[T, K]) forget() {
	if len(q.backoffs) >= maxBackoffs {
		byEnd := func(a, b K) int { return q.backoffs[a].until.Compare(q.backoffs[b].until) }
		delete(q.backoffs, slices.MinFunc(slices.Collect(maps.Keys(q.backoffs)), byEnd))
	}
}

// busy reports whether an item is running.
func (q *retryQueue[T, K]) busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.running != nil
}
