package store

import "maps"

// Changes collects which daemons and logs of the view have changed, for callers that update
// something derived from them incrementally. Create it with View.Changes. It must not be used
// by two goroutines at once.
type Changes struct {
	view *View
	// The fields below are guarded by the view's lock.
	anew          bool // everything has changed: the view was rebuilt, or this is the first call
	daemons, logs map[string]struct{}
}

// Changed holds the current state of the daemons and logs that have changed, by ID. A value
// is nil if the daemon or log was deleted.
type Changed struct {
	Revision int64
	Life     uint64
	// Anew is true if these are all daemons and logs; the caller must discard what it has.
	Anew    bool
	Daemons map[string]*Daemon
	Logs    map[string]*Log
}

// Changes returns a new collector of changes. The view keeps it for its whole life.
func (v *View) Changes() *Changes {
	v.core.Lock()
	defer v.core.Unlock()
	c := &Changes{view: v}
	c.forget(true)
	v.t.changes = append(v.t.changes, c)
	return c
}

// Next returns the changes since the last call; the first call returns all daemons and logs.
// A log also changes when one of its daemons does. A new Daemon.LastSeen alone is no change.
func (c *Changes) Next() Changed {
	c.view.core.RLock()
	defer c.view.core.RUnlock()
	t := c.view.t
	anew, daemons, logs := c.take(t)
	out := Changed{
		Revision: c.view.core.At, Life: t.Generation, Anew: anew,
		Daemons: make(map[string]*Daemon, len(daemons)), Logs: make(map[string]*Log, len(logs)),
	}
	for id := range daemons {
		out.Daemons[id] = nil
		if d := t.Daemons[id]; d != nil && d.Known() {
			shown := t.daemon(id, d)
			out.Daemons[id] = &shown
		}
	}
	for id := range logs {
		out.Logs[id] = nil
		if l := t.Logs[id]; l != nil {
			shown := t.Log(id, l)
			out.Logs[id] = &shown
		}
	}
	return out
}

// take returns the IDs of the changed daemons and logs and clears them. The caller holds the
// view's lock, at least for reading.
func (c *Changes) take(t *tables) (anew bool, daemons, logs map[string]struct{}) {
	anew, daemons, logs = c.anew, c.daemons, c.logs
	if anew {
		daemons, logs = idsOf(t.Daemons), idsOf(t.Logs)
	}
	c.forget(false)
	return anew, daemons, logs
}

// pause collects nothing until the next take, which returns all daemons and logs.
func (c *Changes) pause() {
	c.view.core.Lock()
	defer c.view.core.Unlock()
	c.forget(true)
}

func (c *Changes) forget(anew bool) {
	c.anew, c.daemons, c.logs = anew, make(map[string]struct{}), make(map[string]struct{})
}

func idsOf[T any](rows map[string]T) map[string]struct{} {
	ids := make(map[string]struct{}, len(rows))
	for id := range maps.Keys(rows) {
		ids[id] = struct{}{}
	}
	return ids
}

// daemonChanged must be called after each change of a daemon's row.
func (t *tables) daemonChanged(id string) {
	if d := t.Daemons[id]; d != nil {
		now := d.Liveness()
		t.Liveness = t.Liveness.Minus(d.Counted).Plus(now)
		d.Counted = now
	}
	for _, c := range t.changes {
		if !c.anew {
			c.daemons[id] = struct{}{}
		}
	}
}

// logChanged must be called after each change of a log's row.
func (t *tables) logChanged(id string) {
	for _, c := range t.changes {
		if !c.anew {
			c.logs[id] = struct{}{}
		}
	}
}

// logsChanged must be called after each change of a daemon on which its logs' state depends.
func (t *tables) logsChanged(daemonID string) {
	if d := t.Daemons[daemonID]; d != nil {
		for _, logID := range d.Replicas {
			t.logChanged(logID)
		}
	}
}
