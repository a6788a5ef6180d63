package view

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/refuse"
)

// View is the lock of the tables, and the revision that they show.
type View struct {
	sync.RWMutex
	Tables         *Tables
	MaxLag         time.Duration
	ProgressWanted wait.Signal // a caller waits for a revision
	Downgrade      bool        // Options.AllowDowngrade
	At             int64
	Changed        int64 // revision of the last change that a watch brought; 0 after a rebuild
	IsFilled       bool
	caughtUp       time.Time     // when the view last had etcd's newest revision
	Advanced       chan struct{} // closed and replaced whenever revision grows
	lastError      error         // why the view can't be updated, for display
	wanted         int64         // the highest revision that a caller has waited for
	past           bool          // the view is of an earlier cluster generation
	ended          chan struct{} // closed and replaced when the cluster generation ends
}

// New returns a view that has not been filled. It counts as fresh until it lags by more than maxLag.
func New(maxLag time.Duration) *View {
	return &View{
		MaxLag: maxLag, ProgressWanted: wait.NewSignal(), Advanced: make(chan struct{}), ended: make(chan struct{}),
	}
}

// Revision is the etcd revision that the view shows.
func (v *View) Revision() int64 {
	v.RLock()
	defer v.RUnlock()
	return v.At
}

// Life returns the view's cluster generation, counted from 0.
func (v *View) Life() uint64 {
	v.RLock()
	defer v.RUnlock()
	return v.Tables.Generation
}

// Lag returns the time since the view was last known to have etcd's newest revision.
func (v *View) Lag() time.Duration {
	v.RLock()
	defer v.RUnlock()
	return v.LagLocked()
}

// LagLocked is Lag for a caller that holds the lock.
func (v *View) LagLocked() time.Duration {
	if v.caughtUp.IsZero() {
		return time.Duration(1<<63 - 1)
	}
	return time.Since(v.caughtUp)
}

// Filled returns nil once the view has shown etcd's data.
func (v *View) Filled() error {
	v.RLock()
	defer v.RUnlock()
	if v.IsFilled {
		return nil
	}
	return v.unfilled()
}

func (v *View) unfilled() error {
	if v.lastError != nil {
		return fmt.Errorf("%w: the view has not been filled yet: %w", refuse.ErrUnavailable, v.lastError)
	}
	return fmt.Errorf("%w: the view has not been filled yet", refuse.ErrUnavailable)
}

// Fresh returns ErrUnavailable unless the view is filled, and lags by at most MaxLag.
func (v *View) Fresh() error {
	v.RLock()
	defer v.RUnlock()
	switch lag := v.LagLocked(); {
	case !v.IsFilled:
		return v.unfilled()
	case lag > v.MaxLag && v.lastError != nil:
		return fmt.Errorf("%w: the view is %v old: %w", refuse.ErrUnavailable, lag.Round(time.Millisecond), v.lastError)
	case lag > v.MaxLag:
		return fmt.Errorf("%w: the view is %v old", refuse.ErrUnavailable, lag.Round(time.Millisecond))
	}
	return nil
}

// WaitRevision blocks until the view shows rev or a later revision.
func (v *View) WaitRevision(ctx context.Context, rev int64) error {
	for {
		advanced := v.want(rev)
		if advanced == nil {
			return nil
		}
		v.ProgressWanted.Notify()
		select {
		case <-advanced:
		case <-ctx.Done():
			return fmt.Errorf("%w: the view did not reach revision %d: %w", refuse.ErrUnavailable, rev,
				context.Cause(ctx))
		}
	}
}

// want returns nil if the view has reached rev, and otherwise a channel that is closed when the
// view advances.
func (v *View) want(rev int64) <-chan struct{} {
	v.Lock()
	defer v.Unlock()
	if v.IsFilled && !v.past && v.At >= rev {
		return nil
	}
	v.wanted = max(v.wanted, rev)
	return v.Advanced
}

// Outdate marks the view, and what is being read or watched, as belonging to an earlier cluster
// generation. The view keeps its data, but reaches no revision until it is rebuilt.
func (v *View) Outdate() {
	v.Lock()
	defer v.Unlock()
	v.past = true
	close(v.ended)
	v.ended = make(chan struct{})
}

// End returns a channel that is closed when the current cluster generation ends.
func (v *View) End() <-chan struct{} {
	v.RLock()
	defer v.RUnlock()
	return v.ended
}

// LastChange returns the revision of the newest change that is known to have happened, or 0.
func (v *View) LastChange() int64 {
	v.RLock()
	defer v.RUnlock()
	return v.Changed
}

// Behind reports whether a caller waits for a revision that the view has not reached.
func (v *View) Behind() bool {
	v.RLock()
	defer v.RUnlock()
	return v.At < v.wanted
}

// Advance sets a higher revision. The caller holds mu.
func (v *View) Advance(rev int64) {
	if rev <= v.At {
		return
	}
	v.At = rev
	close(v.Advanced)
	v.Advanced = make(chan struct{})
}

// SetLastError records why the view can't be updated; nil clears it.
func (v *View) SetLastError(err error) {
	v.Lock()
	defer v.Unlock()
	v.lastError = err
}

// NoteCurrent records that rev was etcd's newest revision at that time. It returns false if the
// view has not reached it.
func (v *View) NoteCurrent(rev int64, then time.Time) bool {
	v.Lock()
	defer v.Unlock()
	if !v.IsFilled || v.past || v.At < rev {
		return false
	}
	if then.After(v.caughtUp) {
		v.caughtUp = then
	}
	return true
}

// Restart says that the tables are about to be replaced with those of a revision. It returns false if the cluster
// generation has ended since they were read. The caller holds the lock.
func (v *View) Restart(rev int64, ended <-chan struct{}) bool {
	if isClosed(ended) {
		return false
	}
	v.past, v.IsFilled, v.lastError = false, true, nil
	// After a rollback the revision is lower than before. All waiters are woken and check again.
	v.At, v.wanted, v.Changed = 0, 0, 0
	v.Advance(rev)
	return true
}
