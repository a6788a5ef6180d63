package replog

import (
	"context"
	"slices"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

// health remembers since when each failing replica has been unreachable or too far behind. Only
// the goroutine that renews the lease uses it. It forgets a replica that works again or has
// left, so it is never larger than the set.
type health struct {
	since     map[format.ID]time.Time
	postponed []format.ID // by a maintenance, as of the last renewal
	asked     time.Time   // when a replacement was last requested
}

// askAgain is the shortest time between two requests for a replacement.
const askAgain = 5 * time.Second

// reportHealth asks the control plane to replace a replica that has been unreachable, or too
// far behind, for too long. It asks for one at a time: the one that has been failing longest.
// The control plane decides whether to replace it, and chooses the daemon.
//
// A learner that is unreachable for as long is dropped, so that the control plane can choose
// another one. reportHealth takes no longer than limit, since the same goroutine has to renew
// the lease.
func (w *Writer) reportHealth(ctx context.Context, replicas []Replica, limit time.Duration) {
	w.mu.Lock()
	status, forced := w.core.Status(), w.core.Forced()
	_, busy := w.core.Replacing()
	ready := w.core.Phase() == core.Open || forced && w.core.Phase() == core.Aligning
	g := w.grant
	w.mu.Unlock()
	w.health.postpone(replicas)
	worst, learner := w.health.update(status, w.opts.ReplaceLag*float64(g.Capacity))
	if !ready {
		return
	}
	call, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	switch {
	case busy && w.health.overdue(learner, w.opts.ReplaceAfter):
		w.abandon(call, g, learner)
	case !busy && (forced && lost(worst) || w.health.overdue(worst, w.opts.ReplaceAfter)):
		w.askForReplacement(call, g, worst)
	}
}

// lost says whether a replica is unreachable, in a log whose loss of records was accepted: such
// a replica is replaced at once. A replica that answers is not lost. It may be the one that the
// others are filled from, and about to be sealed.
func lost(s *core.ReplicaStatus) bool { return s != nil && s.Stage == "away" }

// overdue says whether a replica has been failing for at least after. A negative after means
// never.
func (h *health) overdue(s *core.ReplicaStatus, after time.Duration) bool {
	return s != nil && after >= 0 && time.Since(h.since[s.ID]) >= after
}

// mayAsk limits the rate of requests.
func (h *health) mayAsk() bool {
	if time.Since(h.asked) < askAgain {
		return false
	}
	h.asked = time.Now()
	return true
}

func (w *Writer) askForReplacement(ctx context.Context, g Grant, s *core.ReplicaStatus) {
	if !w.health.mayAsk() {
		return
	}
	unwell := time.Since(w.health.since[s.ID]).Round(time.Second)
	if err := w.control.Replace(ctx, g, s.ID); err != nil {
		w.opts.Log.Warn("requesting a replacement for a failing replica failed", "log", g.Name, "replica", s.ID,
			"unwell_for", unwell, "stage", s.Stage, "lag_bytes", s.Lag, "err", err)
		return
	}
	w.opts.Log.Info("requested a replacement for a failing replica", "log", g.Name, "replica", s.ID, "unwell_for", unwell)
	w.renewNow.Notify()
}

func (w *Writer) abandon(ctx context.Context, g Grant, s *core.ReplicaStatus) {
	if !w.health.mayAsk() {
		return
	}
	if err := w.control.Abandon(ctx, g, s.ID); err != nil {
		w.opts.Log.Warn("dropping an unreachable learner failed", "log", g.Name, "learner", s.ID, "err", err)
		return
	}
	w.opts.Log.Info("dropped an unreachable learner", "log", g.Name, "learner", s.ID, "why", s.Reason)
	w.event(func(c *core.Core) { c.Abandoned(s.ID) })
}

// postpone takes from a renewal's answer which replicas must not be replaced. Their time runs
// only while their daemon is down, so a replica that has returned gets its time to catch up.
func (h *health) postpone(replicas []Replica) {
	before := h.postponed
	h.postponed = nil
	for _, r := range replicas {
		if r.Postponed {
			h.postponed = append(h.postponed, r.ID)
		}
		if !r.Down && slices.Contains(before, r.ID) {
			delete(h.since, r.ID)
		}
	}
}

// update notes since when replicas have been failing. It returns the replica of the set that
// has been failing longest and is not postponed, or nil, and the learner if it is unreachable.
func (h *health) update(status []core.ReplicaStatus, lag float64) (worst, learner *core.ReplicaStatus) {
	now := time.Now()
	since := make(map[format.ID]time.Time, len(status))
	for i := range status {
		s := &status[i]
		if well := s.Counts && float64(s.Lag-s.Deferred) <= lag || s.State == core.Learner && s.Stage != "away"; well {
			continue
		}
		begun, known := h.since[s.ID]
		if !known {
			begun = now
		}
		since[s.ID] = begun
		switch {
		case s.State == core.Learner:
			learner = s
		case slices.Contains(h.postponed, s.ID):
		case worst == nil || begun.Before(since[worst.ID]):
			worst = s
		}
	}
	h.since = since
	return worst, learner
}
