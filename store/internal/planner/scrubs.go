package planner

// wantScrubs returns the scrubs that are due. A scrub is due if the daemon is up, and ScrubEvery
// has passed since the last one started or, if there was none, since the planner first saw the
// daemon.
func (r *round) wantScrubs() []want {
	var ws []want
	begun := make(map[string]int, len(r.all))
	for i := range r.all {
		d := &r.all[i]
		id := string(Scrub) + "-" + d.ID
		begun[id] = 0
		if o := r.ops[id]; o != nil {
			begun[id] = o.Attempts
		}
		if begun[id] > r.scrubs[id] {
			r.conditions.forget("scrub/" + d.ID) // the scrub may have ended before a plan saw it running
		}
		if w, ok := r.wantScrub(id, d); ok {
			ws = append(ws, w)
		}
	}
	r.scrubs = begun
	return ws
}

func (r *round) wantScrub(id string, d *Daemon) (want, bool) {
	if r.limits.ScrubEvery <= 0 || !d.Up {
		return want{}, false
	}
	waited := r.conditions.heldFor("scrub/" + d.ID)
	if waited < r.limits.ScrubEvery || r.inBackoff(id) {
		return want{}, false
	}
	return want{Step: Step{ID: id, Kind: Scrub, Reason: Due, DaemonID: d.ID}, urgent: urgentScrub, waited: waited}, true
}
