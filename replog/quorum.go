package replog

import (
	"context"
	"math"
	"sync/atomic"
	"time"
)

// quorumWatch measures how long too few replicas have worked. It is guarded by the writer's
// lock.
type quorumWatch struct {
	since   time.Time   // zero while enough replicas work, or if Options.QuorumTimeout is 0
	timer   *time.Timer // nil until it is needed
	failure error       // the error with which appends fail; nil while they may wait

	back atomic.Pointer[chan struct{}] // closed once enough replicas work again; nil while they do
}

func (q *quorumWatch) stop() {
	if q.timer != nil {
		q.timer.Stop()
	}
}

// checkQuorumLocked starts or stops the timeout. It is called when a replica is lost, and
// after each event while too few replicas work. The writer's lock is held.
func (w *Writer) checkQuorumLocked() {
	q, limit, stalled := &w.quorum, w.opts.QuorumTimeout, w.core.Stalled()
	if back := q.back.Load(); stalled && back == nil {
		back := make(chan struct{})
		q.back.Store(&back)
	} else if !stalled && back != nil {
		q.back.Store(nil)
		close(*back)
	}
	switch {
	case w.closed:
	case !stalled:
		if !q.since.IsZero() {
			q.stop()
			q.since, q.failure = time.Time{}, nil
		}
	case limit == 0:
	case q.since.IsZero():
		q.since = time.Now()
		if q.timer == nil {
			q.timer = time.AfterFunc(limit, w.quorumTimedOut)
		} else {
			q.timer.Reset(limit)
		}
	}
}

// AwaitQuorum returns when enough replicas work to commit a record, and no other writer had opened the log at the call.
// The replicas have promised that, or say so after the call. AwaitQuorum returns the writer's error if the writer has
// ended.
func (w *Writer) AwaitQuorum(ctx context.Context) error {
	if w.ended.Err() == nil && w.quorum.back.Load() == nil && w.holdsLease() {
		return nil
	}
	begun := time.Now()
	for {
		if w.ended.Err() != nil {
			return w.Err()
		}
		asked := w.guard.next()
		wait := w.quorum.back.Load()
		if wait == nil {
			if w.holdsLease() || w.guard.since(begun) {
				return nil
			}
			wait = &asked
			w.guard.wanted.Store(true) // also if an acknowledgement renews the lease meanwhile
			w.guard.wake.Notify()
		}
		select {
		case <-*wait:
		case <-w.Done():
			return w.Err()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// quorumTimedOut fails the appends that are waiting. Their records keep their places and are
// committed once enough replicas work again, so their callers don't know the outcome. New
// appends are accepted again then.
func (w *Writer) quorumTimedOut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	q := &w.quorum
	if w.closed || q.since.IsZero() || !w.core.Stalled() {
		return
	}
	w.failAppendsLocked(&NoQuorumError{After: time.Since(q.since).Round(time.Millisecond), Waiting: w.core.Waiting()})
}

// failAppendsLocked fails the appends that are waiting, and new ones until enough replicas work
// again.
func (w *Writer) failAppendsLocked(why error) {
	q := &w.quorum
	if q.since.IsZero() {
		q.since = time.Now()
	}
	q.failure = why
	w.finish(math.MaxUint64, why)
	w.signalChanged() // appends that wait for space fail, too
}
