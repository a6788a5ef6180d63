package replog

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/rdmaio"
)

// Ticket is an append whose outcome is not known yet.
type Ticket struct {
	LSN uint64 // of the record
	End uint64 // LSN after the record

	begun    time.Time // when Submit was called
	alone    bool      // no other append was under way then
	deferred bool      // the record may not have been sent; see package burst

	mu       sync.Mutex
	finished bool
	err      error
	done     chan struct{} // made by the first call of Done
	wake     wait.Signal   // gets an element at the end, while one caller waits
	slab     *slab
}

// Done is closed when the record is committed or the writer has failed. Wait costs less.
func (t *Ticket) Done() <-chan struct{} {
	t.send()
	t.slab.inbox.Need()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.done == nil {
		t.done = make(chan struct{})
		if t.finished {
			close(t.done)
		}
	}
	return t.done
}

// Err returns the outcome; it may be called once Done is closed.
func (t *Ticket) Err() error {
	_, err := t.Finished()
	return err
}

// Finished reports whether the outcome is known, and returns it.
func (t *Ticket) Finished() (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.finished, t.err
}

// Wait returns nil once the record is committed. If ctx ends first, the outcome is unknown: the
// record keeps its place in the log and may still be committed.
func (t *Ticket) Wait(ctx context.Context) error {
	if done, err := t.Finished(); done {
		return err
	}
	t.send()
	if !t.slab.inbox.Wait(ctx, (*awaited)(t), t.alone) {
		return t.park(ctx)
	}
	return t.await(ctx) // over, if ctx has not ended
}

// send makes sure that the record is on its way.
func (t *Ticket) send() {
	if t.deferred {
		t.slab.sendDeferred()
	}
}

// await waits beside other callers, or for none.
func (t *Ticket) await(ctx context.Context) error {
	if done, err := t.Finished(); done {
		return err
	}
	select {
	case <-t.Done():
		return t.Err()
	case <-ctx.Done():
		return t.unknown(ctx)
	}
}

// awaited is a ticket whose caller receives the acknowledgements itself.
type awaited Ticket

// Over implements rdmaio.Awaited.
func (a *awaited) Over() bool {
	done, _ := (*Ticket)(a).Finished()
	return done
}

// park waits while another goroutine receives the acknowledgements.
func (t *Ticket) park(ctx context.Context) error {
	t.mu.Lock()
	if t.finished || t.wake != nil {
		t.mu.Unlock()
		t.slab.inbox.Left()
		return t.await(ctx)
	}
	wake := t.slab.wakers.Get().(chan struct{}) //nolint:forcetypeassert // New makes nothing else
	t.wake = wake
	t.mu.Unlock()
	select {
	case <-wake:
		t.slab.wakers.Put(wake)
		return t.Err()
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wake = nil
	if t.finished {
		<-wake
		t.slab.wakers.Put(wake)
		return t.err
	}
	t.slab.inbox.Left()
	t.slab.wakers.Put(wake)
	return t.unknown(ctx)
}

func (t *Ticket) unknown(ctx context.Context) error {
	return fmt.Errorf("append at LSN %d: outcome unknown: %w", t.LSN, context.Cause(ctx))
}

func (t *Ticket) finish(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.finished, t.err = true, err
	if t.done != nil {
		close(t.done)
	}
	if t.wake != nil {
		t.slab.inbox.Left()
		t.wake <- struct{}{}
	}
}

// slab makes tickets, many at a time.
type slab struct {
	left   []Ticket
	wakers sync.Pool     // an append needs a channel only while its caller waits
	inbox  *rdmaio.Inbox // receives the acknowledgements; nil if each session does so itself

	sendDeferred func() // see Writer.sendDeferred
}

const slabSize = 32

func (s *slab) next() *Ticket {
	if len(s.left) == 0 {
		s.left = make([]Ticket, slabSize)
		s.wakers.New = func() any { return make(chan struct{}, 1) }
	}
	t := &s.left[0]
	t.slab = s
	s.left = s.left[1:]
	return t
}
