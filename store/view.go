package store

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/placement"
)

// View is a copy of etcd's data in memory. Store.Run fills it from a snapshot and then updates it
// from a watch. Its methods return copies. While etcd is unreachable, the view keeps its last
// state, and Lag grows.
type View struct {
	maxLag         time.Duration
	progressWanted wait.Signal // a caller waits for a revision
	grown          wait.Signal // the journal exceeds its limits
	stalled        wait.Signal // the watch lags behind etcd
	bounds         func(journalClass) (entries, bytes int)

	schemaDue wait.Signal // the cluster's record needs another schema version
	downgrade bool        // Options.AllowDowngrade

	mu        sync.RWMutex
	t         *tables
	revision  int64
	changed   int64 // revision of the last change that a watch brought; 0 after a rebuild
	filled    bool
	caughtUp  time.Time     // when the view last had etcd's newest revision
	advanced  chan struct{} // closed and replaced whenever revision grows
	lastError error         // why the view can't be updated, for display
	wanted    int64         // the highest revision that a caller has waited for
	past      bool          // the view is of an earlier cluster generation
	ended     chan struct{} // closed and replaced when the cluster generation ends
}

func newView(maxLag time.Duration) *View {
	return &View{
		maxLag:         maxLag,
		progressWanted: wait.NewSignal(),
		grown:          wait.NewSignal(),
		stalled:        wait.NewSignal(),
		schemaDue:      wait.NewSignal(),
		t:              newTables(),
		advanced:       make(chan struct{}),
		ended:          make(chan struct{}),
	}
}

// Revision is the etcd revision that the view shows.
func (v *View) Revision() int64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.revision
}

// Life returns the view's cluster generation, counted from 0. A restored etcd uses revisions again,
// so a revision is unique only within a generation.
func (v *View) Life() uint64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.generation
}

// Lag returns the time since the view was last known to have etcd's newest revision. This is
// checked once a second, so the lag is normally up to about a second.
func (v *View) Lag() time.Duration {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.lag()
}

func (v *View) lag() time.Duration {
	if v.caughtUp.IsZero() {
		return time.Duration(1<<63 - 1)
	}
	return time.Since(v.caughtUp)
}

// Filled returns nil once the view has shown etcd's data. Before that it is empty, which says
// nothing about the cluster; the error is ErrUnavailable.
func (v *View) Filled() error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if v.filled {
		return nil
	}
	return v.unfilled()
}

func (v *View) unfilled() error {
	if v.lastError != nil {
		return fmt.Errorf("%w: the view has not been filled yet: %w", ErrUnavailable, v.lastError)
	}
	return fmt.Errorf("%w: the view has not been filled yet", ErrUnavailable)
}

func (v *View) fresh() error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	switch lag := v.lag(); {
	case !v.filled:
		return v.unfilled()
	case lag > v.maxLag && v.lastError != nil:
		return fmt.Errorf("%w: the view is %v old: %w", ErrUnavailable, lag.Round(time.Millisecond), v.lastError)
	case lag > v.maxLag:
		return fmt.Errorf("%w: the view is %v old", ErrUnavailable, lag.Round(time.Millisecond))
	}
	return nil
}

// WaitRevision blocks until the view shows rev or a later revision. If ctx
// ends first, the error wraps ErrUnavailable.
func (v *View) WaitRevision(ctx context.Context, rev int64) error {
	for {
		advanced := v.want(rev)
		if advanced == nil {
			return nil
		}
		v.progressWanted.Notify()
		select {
		case <-advanced:
		case <-ctx.Done():
			return fmt.Errorf("%w: the view did not reach revision %d: %w", ErrUnavailable, rev, context.Cause(ctx))
		}
	}
}

// want returns nil if the view has reached rev, and otherwise a channel that is closed when the
// view advances.
func (v *View) want(rev int64) <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.filled && !v.past && v.revision >= rev {
		return nil
	}
	v.wanted = max(v.wanted, rev)
	return v.advanced
}

// outdate marks the view, and what is being read or watched, as belonging to an earlier cluster
// generation. The view keeps its data, but reaches no revision until it is rebuilt.
func (v *View) outdate() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.past = true
	close(v.ended)
	v.ended = make(chan struct{})
}

// end returns a channel that is closed when the current cluster generation ends.
func (v *View) end() <-chan struct{} {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.ended
}

// stall makes the watch restart.
func (v *View) stall() {
	v.stalled.Notify()
}

// lastChange returns the revision of the newest change that is known to have happened, or 0.
func (v *View) lastChange() int64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.changed
}

func (v *View) behind() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.revision < v.wanted
}

// Daemons returns all daemons, sorted by ID, and the revision.
func (v *View) Daemons() ([]Daemon, int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	ds := make([]Daemon, 0, len(v.t.daemons))
	for id, d := range v.t.daemons {
		if d.known() {
			ds = append(ds, v.t.daemon(id, d))
		}
	}
	sort.Slice(ds, func(i, j int) bool { return ds[i].DaemonID < ds[j].DaemonID })
	return ds, v.revision
}

// Daemon returns one daemon, and false if there is none of this ID.
func (v *View) Daemon(id string) (Daemon, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if d := v.t.daemons[id]; d != nil && d.known() {
		return v.t.daemon(id, d), true
	}
	return Daemon{}, false
}

// DaemonTraits returns two fields of [View.Daemon], in a time that does not grow with the daemon's
// replicas and copies.
func (v *View) DaemonTraits(id string) (media string, draining bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if d := v.t.daemons[id]; d != nil && d.known() {
		return d.rec.Media, d.rec.Draining
	}
	return "", false
}

// Logs returns all logs, sorted by name, and the revision.
func (v *View) Logs() ([]Log, int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	ls := make([]Log, 0, len(v.t.logs))
	for id, l := range v.t.logs {
		ls = append(ls, v.t.log(id, l))
	}
	sort.Slice(ls, func(i, j int) bool { return ls[i].Name < ls[j].Name })
	return ls, v.revision
}

// Log returns the log of this ID or name, and false if there is none.
func (v *View) Log(idOrName string) (Log, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	id := v.t.idOf(idOrName)
	if l := v.t.logs[id]; l != nil {
		return v.t.log(id, l), true
	}
	return Log{}, false
}

// Condemned returns the replicas that daemons still have to remove, sorted by daemon and replica.
func (v *View) Condemned() []Condemned {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var cs []Condemned
	for id, d := range v.t.daemons {
		for rid, c := range d.condemned {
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
	v.mu.RLock()
	defer v.mu.RUnlock()
	ids, err := v.t.index.Place(r, seed)
	return ids, v.revision, err
}

// CheckPlacement returns nil if the daemon meets the request's rules. Errors are those of package
// placement.
func (v *View) CheckPlacement(r placement.Request, daemonID string) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.index.Check(r, daemonID)
}

// advance sets a higher revision. The caller holds mu.
func (v *View) advance(rev int64) {
	if rev <= v.revision {
		return
	}
	v.revision = rev
	close(v.advanced)
	v.advanced = make(chan struct{})
}

// setLastError records why the view can't be updated; nil clears it.
func (v *View) setLastError(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.lastError = err
}

// noteCurrent records that rev was etcd's newest revision at that time. It returns false if the
// view has not reached it.
func (v *View) noteCurrent(rev int64, then time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.filled || v.past || v.revision < rev {
		return false
	}
	if then.After(v.caughtUp) {
		v.caughtUp = then
	}
	return true
}

// recordHeartbeat records that a daemon has renewed its lease with this server.
func (v *View) recordHeartbeat(daemonID string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if d := v.t.daemons[daemonID]; d != nil {
		d.lastHeartbeat = time.Now()
	}
}
