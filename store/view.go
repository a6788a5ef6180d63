package store

import (
	"context"
	"sort"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/protection"
	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// View is a copy of etcd's data in memory. Store.Run fills it from a snapshot and then updates it
// from a watch. Its methods return copies. While etcd is unreachable, the view keeps its last
// state, and Lag grows.
type View struct {
	core         *view.View
	copies       *copies.View
	restores     *restores.View
	jobs         *jobs.View
	publications *publications.View
	protection   *protection.View

	grown   wait.Signal // the journal exceeds its limits
	stalled wait.Signal // the watch lags behind etcd
	bounds  func(journalClass) (entries, bytes int)
	t       *tables

	isAdmitted atomic.Bool // see admit
}

func newView(maxLag time.Duration) *View {
	core := view.New(maxLag)
	v := &View{
		core:         core,
		copies:       &copies.View{View: core},
		restores:     &restores.View{View: core},
		jobs:         &jobs.View{View: core},
		publications: &publications.View{View: core},
		protection:   &protection.View{View: core},
		grown:        wait.NewSignal(), stalled: wait.NewSignal(),
	}
	return v.show(newTables())
}

// show gives each subject its part of the tables.
func (v *View) show(t *tables) *View {
	v.t, v.core.Tables = t, t.Tables
	v.copies.Show(t.copies)
	v.restores.Show(t.restores)
	v.jobs.Show(t.jobs)
	v.protection.Show(t.protection)
	v.publications.Show(t.publications)
	return v
}

// Revision is the etcd revision that the view shows.
func (v *View) Revision() int64 {
	return v.core.Revision()
}

// Life returns the view's cluster generation, counted from 0. A restored etcd uses revisions again,
// so a revision is unique only within a generation.
func (v *View) Life() uint64 {
	return v.core.Life()
}

// Lag returns the time since the view was last known to have etcd's newest revision. This is
// checked once a second, so the lag is normally up to about a second.
func (v *View) Lag() time.Duration {
	return v.core.Lag()
}

// Filled returns nil once the view has shown etcd's data. Before that it is empty, which says
// nothing about the cluster. It also fails while a starting server waits for the upgrade of programs that are too old.
// The error is ErrUnavailable.
func (v *View) Filled() error {
	if err := v.core.Filled(); err != nil {
		return err
	}
	return v.admit()
}

// WaitRevision blocks until the view shows rev or a later revision. If ctx
// ends first, the error wraps ErrUnavailable.
func (v *View) WaitRevision(ctx context.Context, rev int64) error {
	return v.core.WaitRevision(ctx, rev)
}

// stall makes the watch restart.
func (v *View) stall() {
	v.stalled.Notify()
}

// Daemons returns all daemons, sorted by ID, and the revision.
func (v *View) Daemons() ([]Daemon, int64) {
	v.core.RLock()
	defer v.core.RUnlock()
	ds := make([]Daemon, 0, len(v.t.Daemons))
	for id, d := range v.t.Daemons {
		if d.Known() {
			ds = append(ds, v.t.daemon(id, d))
		}
	}
	sort.Slice(ds, func(i, j int) bool { return ds[i].DaemonID < ds[j].DaemonID })
	return ds, v.core.At
}

// Daemon returns one daemon, and false if there is none of this ID.
func (v *View) Daemon(id string) (Daemon, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	if d := v.t.Daemons[id]; d != nil && d.Known() {
		return v.t.daemon(id, d), true
	}
	return Daemon{}, false
}

// DaemonTraits returns two fields of [View.Daemon], in a time that does not grow with the daemon's
// replicas and copies.
func (v *View) DaemonTraits(id string) (media string, draining bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	if d := v.t.Daemons[id]; d != nil && d.Known() {
		return d.Rec.Media, d.Rec.Draining
	}
	return "", false
}

// Logs returns all logs, sorted by name, and the revision.
func (v *View) Logs() ([]Log, int64) {
	v.core.RLock()
	defer v.core.RUnlock()
	ls := make([]Log, 0, len(v.t.Logs))
	for id, l := range v.t.Logs {
		ls = append(ls, v.t.Log(id, l))
	}
	sort.Slice(ls, func(i, j int) bool { return ls[i].Name < ls[j].Name })
	return ls, v.core.At
}

// Log returns the log of this ID or name, and false if there is none.
func (v *View) Log(idOrName string) (Log, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	id := v.t.idOf(idOrName)
	if l := v.t.Logs[id]; l != nil {
		return v.t.Log(id, l), true
	}
	return Log{}, false
}

// Condemned returns the replicas that daemons still have to remove, sorted by daemon and replica.
func (v *View) Condemned() []Condemned {
	v.core.RLock()
	defer v.core.RUnlock()
	var cs []Condemned
	for id, d := range v.t.Daemons {
		for rid, c := range d.Condemned {
			cs = append(cs, Condemned{DaemonID: id, ReplicaID: rid, LogID: c.LogID, Bytes: c.Bytes, Since: c.Since})
		}
	}
	sort.Slice(cs, func(i, j int) bool {
		if cs[i].DaemonID != cs[j].DaemonID {
			return cs[i].DaemonID < cs[j].DaemonID
		}
		return cs[i].ReplicaID < cs[j].ReplicaID
	})
	return cs
}

// Place chooses live daemons for a log, and returns the revision on which the choice is based.
// CreateLog checks the choice again. Errors are those of package placement.
func (v *View) Place(r placement.Request, seed uint64) ([]string, int64, error) {
	v.core.RLock()
	defer v.core.RUnlock()
	ids, err := v.t.index.Place(r, seed)
	return ids, v.core.At, err
}

// PlaceDegraded is like Place, but completes the choice with daemons that are down if at least minUp others fit.
func (v *View) PlaceDegraded(r placement.Request, minUp int, seed uint64) (up, down []string, rev int64, err error) {
	v.core.RLock()
	defer v.core.RUnlock()
	up, down, err = v.t.index.PlaceDegraded(r, minUp, seed)
	return up, down, v.core.At, err
}

// CheckPlacement returns nil if the daemon meets the request's rules. Errors are those of package
// placement.
func (v *View) CheckPlacement(r placement.Request, daemonID string) error {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.index.Check(r, daemonID)
}

// recordHeartbeat records that a daemon has renewed its lease with this server.
func (v *View) recordHeartbeat(daemonID string) {
	v.core.Lock()
	defer v.core.Unlock()
	if d := v.t.Daemons[daemonID]; d != nil {
		d.LastHeartbeat = time.Now()
	}
}
