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

// maxTended is how many volumes the queue has. The control plane asks for others again.
const maxTended = 64

// tends has Options.Tend called for volumes that no gateway serves, one at a time.
type tends struct {
	a    *Agent
	wake wait.Signal // the queue is not empty

	mu       sync.Mutex
	waiting  []string
	running  string
	backoffs map[string]*retry // of volumes that the control plane still asks for
}

func newTends(a *Agent) *tends {
	return &tends{a: a, wake: wait.NewSignal(), backoffs: map[string]*retry{}}
}

// asked replaces the queue by the volumes for which the control plane asks now. It never waits.
func (q *tends) asked(volumes []string) {
	if q.a.opts.Tend == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.backoffs, func(v string, r *retry) bool { return !slices.Contains(volumes, v) && time.Now().After(r.until) })
	q.waiting = nil
	due := func(v string) (at time.Time) {
		if r := q.backoffs[v]; r != nil {
			at = r.until
		}
		return at
	}
	// The volume that has waited longest comes first, so volumes that keep failing can't starve the others.
	for _, v := range slices.SortedStableFunc(slices.Values(volumes), func(a, b string) int { return due(a).Compare(due(b)) }) {
		if r := q.backoffs[v]; v != q.running && len(q.waiting) < maxTended && (r == nil || time.Now().After(r.until)) {
			q.waiting = append(q.waiting, v)
		}
	}
	if len(q.waiting) > 0 {
		q.wake.Notify()
	}
}

// run tends the queued volumes until ctx ends.
func (q *tends) run(ctx context.Context) error {
	for {
		select {
		case <-q.wake:
		case <-ctx.Done():
			return nil
		}
		for v := q.next(); v != "" && ctx.Err() == nil; v = q.next() {
			begun := time.Now()
			q.a.log.Info("completing the copies of a volume that no gateway serves", "volume", v)
			err := q.a.opts.Tend(ctx, v)
			if err != nil && ctx.Err() == nil {
				q.a.log.Warn("can't complete a volume's copies; the agent tries again", "volume", v, "err", err)
			} else if err == nil {
				q.a.log.Info("a volume's copies need no more attention", "volume", v, "seconds", time.Since(begun).Seconds())
			}
			q.ended(v, err)
		}
	}
}

// next takes a volume from the queue; "" if it is empty.
func (q *tends) next() string {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running = ""
	if len(q.waiting) > 0 {
		q.running, q.waiting = q.waiting[0], q.waiting[1:]
	}
	return q.running
}

// ended starts the backoff.
func (q *tends) ended(volume string, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	r := q.backoffs[volume]
	if r == nil {
		r = &retry{pauses: &backoff.ExponentialBackOff{
			InitialInterval: firstBackoff, RandomizationFactor: 0.3, Multiplier: 2, MaxInterval: longestBackoff,
		}}
		q.backoffs[volume] = r
	}
	if err == nil {
		r.pauses.Reset()
		r.until = time.Now().Add(doneBackoff)
		return
	}
	r.until = time.Now().Add(r.pauses.NextBackOff())
}
