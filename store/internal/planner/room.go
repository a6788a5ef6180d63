package planner

import (
	"slices"

	"github.com/gravenio/graven/store/placement"
)

// room counts the running tasks against the limits.
type room struct {
	limits Limits
	busy   map[string]int  // number of tasks by daemon
	logs   map[string]bool // logs that a task works on
	all    int
	scrubs int
}

func newRoom(r *round) room {
	m := room{limits: r.limits, busy: make(map[string]int), logs: make(map[string]bool)}
	known := make(map[string]bool)
	for i := range r.v.Operators {
		o := &r.v.Operators[i]
		if o.State != Running || o.Kind == MoveCopy {
			continue
		}
		m.take(r, &Step{Kind: o.Kind, LogID: o.LogID, DaemonID: o.DaemonID, To: o.To})
		known[o.LearnerID] = true
	}
	for i := range r.v.Logs { // a replacement whose task is not recorded counts, too
		l := &r.v.Logs[i]
		if learner := l.learner(); learner != nil && !known[learner.ID] {
			m.take(r, &Step{Kind: Replace, LogID: l.ID, To: learner.DaemonID})
		}
	}
	return m
}

// take counts a running step. It doesn't count for a daemon that is down, which does no work for
// it. Scrubs have their own limit.
func (m *room) take(r *round, s *Step) {
	if s.Kind == Scrub {
		m.scrubs++
		return
	}
	for _, id := range []string{s.DaemonID, s.To} {
		if d := r.daemons[id]; d != nil && d.Up {
			m.busy[id]++
		}
	}
	m.all++
	if s.LogID != "" {
		m.logs[s.LogID] = true
	}
}

func (m *room) full(daemon string) bool { return m.busy[daemon] >= m.limits.PerDaemon }

// refuses returns the limit for which a step has to wait, or "".
func (m *room) refuses(s *Step) string {
	switch {
	case s.Kind == Scrub && m.scrubs >= max(1, m.limits.Cluster/4):
		return "other scrubs: the cluster's limit is reached"
	case s.Kind == Scrub:
	case m.all >= m.limits.Cluster:
		return "other tasks: the cluster's limit is reached"
	case m.full(s.DaemonID):
		return "other tasks: the limit of daemon " + s.DaemonID + " is reached"
	}
	return ""
}

// admit counts a step as running and chooses the daemon of a replacement. If the step can't start,
// WaitsFor says why, and fits whether there is a suitable daemon.
func (r *round) admit(w want) (s Step, fits bool) {
	s = w.Step
	if s.Kind == Recover {
		r.assign(w.log, &s) // the daemon chosen before may have reached its limit since
	}
	if s.WaitsFor = r.room.refuses(&s); s.WaitsFor != "" {
		return s, true
	}
	if s.Kind == Replace || s.Kind == Drain {
		if s.WaitsFor, fits = r.place(w.log, &s); s.WaitsFor != "" {
			return s, fits
		}
	}
	r.room.take(r, &s)
	return s, true
}

// place chooses the daemon of a new replica. If it can't, it returns what that waits for, and
// whether a daemon would fit without the limits. The new replica may be in the failure domain of
// the old one, but not on its daemon.
func (r *round) place(l *Log, s *Step) (waitsFor string, fits bool) {
	req := placement.Request{
		Replicas: 1, ReplicaBytes: l.ReplicaBytes, FailureDomain: l.FailureDomain,
		Transport: l.Transport, Media: l.Media, Labels: l.Labels, Exclude: []string{s.DaemonID},
	}
	for i := range l.Replicas {
		if rep := &l.Replicas[i]; rep.ID != s.ReplicaID {
			req.Beside = append(req.Beside, rep.DaemonID)
		}
	}
	if _, err := r.candidates().Place(req, r.seed); err != nil {
		return "a daemon that fits: " + err.Error(), false
	}
	for i := range r.all {
		if d := &r.all[i]; r.room.full(d.ID) && !slices.Contains(req.Exclude, d.ID) {
			req.Exclude = append(req.Exclude, d.ID)
		}
	}
	to, err := r.candidates().Place(req, r.seed)
	if err != nil {
		return "other tasks: the limits of all daemons that fit are reached", true
	}
	s.To = to[0]
	d := r.daemons[s.To]
	d.FreeBytes = max(0, d.FreeBytes-l.ReplicaBytes)
	r.candidates().Put(d.Daemon)
	return "", true
}
