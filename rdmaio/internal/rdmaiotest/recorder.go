package rdmaiotest

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
)

// patience is how long a test waits for an event before it fails.
const patience = 30 * time.Second

// Recorder records a session's callbacks. It fails the test if two callbacks run at the same
// time, or if one comes after Closed.
type Recorder struct {
	tb     testing.TB
	busy   atomic.Bool
	closed atomic.Bool

	OnFlushed func(durable uint64) // called by the callback; must be set before the session begins

	Flushes chan uint64 // durable LSNs
	Ends    chan error
}

// NewRecorder returns a recorder for one session.
func NewRecorder(tb testing.TB) *Recorder {
	return &Recorder{tb: tb, Flushes: make(chan uint64, 1<<16), Ends: make(chan error, 8)}
}

// Events returns the callbacks for Dial.
func (r *Recorder) Events() rdmaio.Events {
	return rdmaio.Events{
		Flushed: func(durable uint64) {
			r.alone(func() {
				if r.OnFlushed != nil {
					r.OnFlushed(durable)
				}
				r.Flushes <- durable
			})
		},
		Ended: func(err error) { r.alone(func() { r.Ends <- err }) },
	}
}

func (r *Recorder) alone(f func()) {
	if !r.busy.CompareAndSwap(false, true) {
		r.tb.Error("two callbacks came at once")
	}
	if r.closed.Load() {
		r.tb.Error("a callback came after Close had returned")
	}
	f()
	r.busy.Store(false)
}

// Closed declares that Close has returned: a later callback fails the test.
func (r *Recorder) Closed() { r.closed.Store(true) }

// Durable waits for a completion that covers everything below lsn.
func (r *Recorder) Durable(lsn uint64) {
	r.tb.Helper()
	if _, err := r.await(lsn); err != nil {
		r.tb.Fatalf("the session ended before %d was durable: %v", lsn, err)
	}
}

// await returns the next durable LSN that is at least lsn, or the error that has ended the
// session.
func (r *Recorder) await(lsn uint64) (uint64, error) {
	r.tb.Helper()
	late := time.After(patience)
	for {
		select {
		case at := <-r.Flushes:
			if at >= lsn {
				return at, nil
			}
		case err := <-r.Ends:
			r.Ends <- err // for later calls
			return 0, err
		case <-late:
			r.tb.Fatalf("%d was never reported durable", lsn)
		}
	}
}

// End waits until the session has reported its end, and returns the error.
func (r *Recorder) End() error {
	r.tb.Helper()
	return wait(r.tb, "the session ends", r.Ends)
}

// wait returns the next value. It fails the test if none comes.
func wait[T any](tb testing.TB, what string, c <-chan T) T {
	tb.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(patience):
		tb.Fatalf("waited in vain: %s", what)
		panic("not reached")
	}
}
