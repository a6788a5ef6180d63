package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/pmemlog/format"
)

// Bounds of recoveries.
const (
	maxWaiting     = 64               // queued recoveries; the control plane requests others again
	maxBackoffs    = 1024             // learners whose backoff is remembered
	firstBackoff   = time.Second      // backoff after a failed recovery
	longestBackoff = time.Minute      // and after several
	doneBackoff    = 30 * time.Second // after a successful one: a server may not know of it yet
)

// recoveries recovers logs, one at a time: this limits the memory to one mirror, and the
// load on medium and network.
type recoveries struct {
	a    *Agent
	api  *apiclient.Client
	wake wait.Signal // the queue is not empty

	mu       sync.Mutex
	running  format.ID // the log; zero for none
	waiting  []task
	backoffs map[format.ID]*retry // by learner, which takes part in one replacement only
}

// retry is the backoff of a recovery that the control plane requests again.
type retry struct {
	until  time.Time
	pauses *backoff.ExponentialBackOff
}

func newRecoveries(a *Agent) *recoveries {
	return &recoveries{a: a, api: a.api.Apart(), wake: wait.NewSignal(), backoffs: map[format.ID]*retry{}}
}

// asked replaces the queue by the recoveries that the control plane requests now. It never
// waits.
func (q *recoveries) asked(now []task) {
	q.mu.Lock()
	defer q.mu.Unlock()
	same := func(s task) func(task) bool {
		return func(o task) bool { return o.log == s.log && o.replica == s.replica }
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(s task) bool { return !slices.ContainsFunc(now, same(s)) })
	for _, s := range now {
		r := q.backoffs[s.replica]
		if s.log == q.running || slices.ContainsFunc(q.waiting, same(s)) || r != nil && time.Now().Before(r.until) {
			continue
		}
		if len(q.waiting) == maxWaiting {
			break
		}
		q.waiting = append(q.waiting, s)
	}
	if len(q.waiting) > 0 {
		q.wake.Notify()
	}
}

// run does the queued recoveries until ctx ends.
func (q *recoveries) run(ctx context.Context) error {
	for {
		select {
		case <-q.wake:
		case <-ctx.Done():
			return nil
		}
		for ctx.Err() == nil {
			s, ok := q.next()
			if !ok {
				break
			}
			err := q.carryOut(ctx, &s)
			q.finished(&s, err)
		}
	}
}

func (q *recoveries) next() (task, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return task{}, false
	}
	s := q.waiting[0]
	q.waiting = slices.Delete(q.waiting, 0, 1)
	q.running = s.log
	return s, true
}

// finished starts the backoff.
func (q *recoveries) finished(s *task, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running = format.ID{}
	r := q.backoffs[s.replica]
	if r == nil {
		q.forget()
		r = &retry{pauses: &backoff.ExponentialBackOff{
			InitialInterval: firstBackoff, RandomizationFactor: 0.3, Multiplier: 2, MaxInterval: longestBackoff,
		}}
		q.backoffs[s.replica] = r
	}
	if err == nil {
		r.until = time.Now().Add(doneBackoff)
		return
	}
	r.until = time.Now().Add(r.pauses.NextBackOff())
}

// forget removes the backoff that ends first, if there are too many.
func (q *recoveries) forget() {
	if len(q.backoffs) < maxBackoffs {
		return
	}
	var first format.ID
	for id, r := range q.backoffs {
		if f := q.backoffs[first]; f == nil || r.until.Before(f.until) {
			first = id
		}
	}
	delete(q.backoffs, first)
}

// busy reports whether a recovery is running.
func (q *recoveries) busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return !q.running.IsZero()
}
