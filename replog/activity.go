package replog

import "time"

// Activity is what a writer has committed in some time. The control plane shows it to operators.
type Activity struct {
	Appends, Bytes uint64
	Took           time.Duration // the sum over the appends
	During         time.Duration
}

// tally is what a writer has committed up to a moment.
type tally struct {
	at              time.Time
	appends, commit uint64
	took            time.Duration
}

// tally returns that of now. The writer's lock is held.
func (w *Writer) tally() tally {
	phases := &w.timeline.latency.Phases
	t := tally{at: time.Now(), appends: phases[0].Count, commit: w.core.Commit()}
	for i := range phases {
		t.took += phases[i].Sum
	}
	return t
}

func (t tally) since(before tally) Activity {
	if t.appends == before.appends {
		return Activity{}
	}
	return Activity{Appends: t.appends - before.appends, Bytes: t.commit - before.commit, Took: max(0, t.took-before.took), During: t.at.Sub(before.at)}
}

// reportActivity sets Grant.Activity for a renewal. Unless done is called, the next renewal reports these appends again.
func (w *Writer) reportActivity(g *Grant) (done func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.tally()
	g.Activity = now.since(w.reported)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.reported = now
	}
}

// reportFinalActivity sets Grant.Activity for the close. The renewals must have ended, or one may report the same.
func (w *Writer) reportFinalActivity() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.grant.Activity = w.tally().since(w.reported)
}
