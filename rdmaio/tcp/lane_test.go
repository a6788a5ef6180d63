package tcp

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
)

// looking makes a lane owe an answer. count returns how much the lane has received, given the
// number of calls so far; each call is an event.
func looking(p *peer, count func(times int) uint32) <-chan struct{} {
	looks, times := make(chan struct{}, 1000), 0
	p.Watch(func() (uint32, bool) {
		times++
		looks <- struct{}{}
		return count(times), true
	})
	p.Owed()
	return looks
}

// A lane that owes an answer keeps the session open as long as it receives something.
func TestASilentLaneEndsTheSession(t *testing.T) {
	t.Parallel()
	opts := quiet()
	opts.DeadAfter = time.Second // it also limits the dial
	p := dial(t, serve(t, rdmaiotest.NewReplica(t, ringSize), quiet()), someHello(), opts)
	looks := looking(p, func(times int) uint32 { return uint32(min(times, 3*silentTicks)) })
	err := p.End()
	if !errors.Is(err, rdmaio.ErrLost) {
		t.Errorf("the session ended with %v", err)
	}
	if n := len(looks); n != 4*silentTicks {
		t.Errorf("given up at look %d; the last word came at %d, and %d more are allowed", n, 3*silentTicks, silentTicks)
	}
}

// The function of OnEnd is called first: Ended and Close wait for it.
func TestOnEndComesFirst(t *testing.T) {
	t.Parallel()
	gone := errors.New("the card has gone")
	addr := serve(t, rdmaiotest.NewReplica(t, ringSize), quiet())
	for want, end := range map[error]func(c *Conn){
		gone:             func(c *Conn) { c.Abort(gone) },
		rdmaio.ErrClosed: func(c *Conn) { _ = c.Close() },
	} {
		var stopped atomic.Bool
		ended := make(chan error, 1)
		c, _, err := Dial(t.Context(), addr, someHello(), rdmaio.Events{Ended: func(err error) {
			if !stopped.Load() {
				t.Errorf("%v: Ended was called first", want)
			}
			ended <- err
		}}, quiet())
		if err != nil {
			t.Fatal(err)
		}
		called, release := make(chan error), make(chan struct{})
		c.OnEnd(func(error) { t.Errorf("%v: one was called whose place was taken", want) })
		c.OnEnd(func(err error) {
			called <- err
			<-release
			stopped.Store(true)
		})
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			end(c)
			if !stopped.Load() && errors.Is(want, rdmaio.ErrClosed) {
				t.Error("Close returned first")
			}
		}()
		if err := <-called; !errors.Is(err, want) {
			t.Errorf("OnEnd said %v, want %v", err, want)
		}
		close(release)
		<-closed
		if errors.Is(want, gone) {
			if err := <-ended; !errors.Is(err, want) {
				t.Errorf("Ended said %v, want %v", err, want)
			}
		}
		if err := c.Post(0, nil); !errors.Is(err, want) {
			t.Errorf("Post after the end: %v, want %v", err, want)
		}
		var late error
		c.OnEnd(func(err error) { late = err })
		if !errors.Is(late, want) {
			t.Errorf("OnEnd after the end said %v, want %v", late, want)
		}
		_ = c.Close()
		if len(ended) > 0 {
			t.Errorf("%v: the end was reported after Close, or twice", want)
		}
	}
}
