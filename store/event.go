package store

import (
	"context"
	"fmt"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// EventKind is the kind of object that an event is about.
type EventKind string

// The kinds of events.
const (
	EventDaemon   EventKind = "daemon"
	EventLog      EventKind = "log"
	EventVolume   EventKind = "volume"
	EventOperator EventKind = "operator"
	EventJournal  EventKind = "journal"
	EventJob      EventKind = "job"
)

// Event is a change of an object at a revision. It has the object as it is in the view when the
// event is sent: its state at Revision or later. A deleted object is not included; a task counts as
// deleted when it is no longer listed. The states of logs and of pending removals also depend on
// daemons: if a daemon's state or its missing replicas change, events for the logs and removals
// that this may affect follow its own event. A journal entry has one event, when it is written, and
// none when it expires.
type Event struct {
	Revision int64 `json:"revision"`
	// Resume is the revision after which a subscriber continues if this was its last event. It is
	// Revision, or one less if more events of that revision follow.
	Resume   int64         `json:"resume"`
	Kind     EventKind     `json:"kind"`
	ID       string        `json:"id"`
	Deleted  bool          `json:"deleted,omitempty"`
	Daemon   *Daemon       `json:"daemon,omitempty"`
	Log      *Log          `json:"log,omitempty"`
	Volume   *Volume       `json:"volume,omitempty"`
	Operator *Operator     `json:"operator,omitempty"`
	Journal  *JournalEntry `json:"journal,omitempty"`
	Job      *Job          `json:"job,omitempty"`

	on           string             // the daemon of a removal task, which has no record of its own
	availability availabilityChange // of a daemon: what else may have changed
}

// Subscription is a stream of events.
type Subscription struct {
	// C is closed when the stream ends. Err then returns the reason.
	C <-chan Event

	cancel context.CancelFunc
	mu     sync.Mutex
	err    error
}

// Err returns why C was closed, or will be after the remaining events: ErrSlow, ErrCompacted,
// ErrUnavailable, or the context's error. It returns nil before that, and after Close.
func (s *Subscription) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Close ends the stream. It may be called more than once.
func (s *Subscription) Close() { s.cancel() }

func (s *Subscription) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
}

// Events streams the changes after the given revision, or from now on if it is 0. It returns
// ErrCompacted if etcd has compacted that revision, or never reached it. The stream ends with ctx,
// with Close, or with an error. If more than Options.SubscriberBuffer changes are unread, the
// subscriber gets these and then ErrSlow; it can resume after its last event. The events that
// follow from a daemon's change don't count for this limit.
func (s *Store) Events(ctx context.Context, after int64) (*Subscription, error) {
	if after < 0 {
		return nil, refuse.Invalid("Last-Event-ID", "must be a revision")
	}
	if after == 0 {
		after = s.view.Revision()
	}
	ended := s.view.core.End()
	if err := s.checkHistory(ctx, after); err != nil {
		return nil, err
	}
	c := make(chan Event)
	wctx, cancel := context.WithCancel(ctx)
	sub := &Subscription{C: c, cancel: cancel}
	go func() {
		defer close(c)
		defer cancel()
		err := s.stream(wctx, sub, after, c, ended)
		switch {
		case ctx.Err() != nil:
			sub.end(context.Cause(ctx))
		case wctx.Err() == nil:
			sub.end(err)
		}
	}()
	return sub, nil
}

// checkHistory returns an error if etcd no longer has the changes after the revision.
func (s *Store) checkHistory(ctx context.Context, after int64) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	_, err := s.etcd.Get(ctx, schema.KeyCluster, clientv3.WithRev(after), clientv3.WithKeysOnly())
	return etcd.WrapError(ctx, fmt.Sprintf("events after revision %d", after), err)
}
