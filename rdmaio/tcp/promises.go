package tcp

import (
	"time"

	"github.com/gravenio/graven/rdmaio"
)

// returnTimeout bounds how long a client that ends waits to send its Return. Without that frame, the next fence only
// takes longer.
const returnTimeout = 50 * time.Millisecond

// returnPromises has the caller forget its promises, and then tells the daemon.
func (c *Conn) returnPromises() {
	if !c.hasPromises.Load() {
		return
	}
	c.returning.Do(func() {
		if c.ev.ForgetPromises != nil {
			c.ev.ForgetPromises()
		}
		sent := c.out.last(kindReturn)
		select {
		case <-sent:
		case <-time.After(returnTimeout):
		}
	})
}

// last sends a frame without an answer. The channel is closed when the outbox is empty, or has failed.
func (o *outbox) last(k kind) <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	sent := make(chan struct{})
	if o.err != nil {
		close(sent)
		return sent
	}
	o.lastID++
	o.emptied = sent
	o.push(outgoing{head: header{version: o.agreed, kind: k, id: o.lastID}})
	return sent
}

// noteEmpty is called with the lock held.
func (o *outbox) noteEmpty() {
	if o.emptied != nil {
		close(o.emptied)
		o.emptied = nil
	}
}

// offerPromises returns the Promiser of a new session, or nil. It leaves the Welcome a promise only with one.
func offerPromises(target rdmaio.Target, h *rdmaio.Hello, w *rdmaio.Welcome) rdmaio.Promiser {
	p, ok := target.(rdmaio.Promiser)
	if !ok || h.ReadOnly || w.Promise <= 0 {
		w.Promise = 0
		return nil
	}
	return p
}

// awaitReturn reads on in a session that a fence has ended: that fence waits for the client's promises.
func (s *session) awaitReturn() {
	for s.hasPromises {
		h, _, err := s.in.next()
		if err != nil {
			return
		}
		if h.kind == kindReturn {
			s.endPromises()
		}
	}
}

func (s *session) beginPromises() {
	if s.promiser != nil && !s.hasPromises {
		s.hasPromises = true
		s.promiser.BeginPromises()
	}
}

// endPromises also ignores an Info that the client has sent concurrently with its Return.
func (s *session) endPromises() {
	if s.promiser != nil {
		s.promiser.EndPromises()
		s.promiser, s.hasPromises = nil, false
	}
}
