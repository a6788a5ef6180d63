package tcp

import (
	"errors"

	"github.com/gravenio/graven/internal/network/rawsock"
)

// receive handles the daemon's frames, or has callers do so. It returns the error that ended it.
// Callers don't receive with TLS: the sender goroutine then works for each append anyway, and a
// caller that receives beside it takes longer.
func (c *Conn) receive() error {
	s, plain := c.conn.(*socket)
	for {
		h, body, err := c.in.next()
		if err != nil {
			return received(err)
		}
		if err := c.handle(h, body); err != nil {
			return err
		}
		if plain && c.ev.Inbox.CallersReceive() && !c.in.ready() {
			if err := c.handOver(s); err != nil {
				return err
			}
		}
	}
}

// handOver has callers receive until they return the socket, or until the session has ended.
func (c *Conn) handOver(s *socket) error {
	if c.asked() { // no caller may be there to receive the answer
		return nil
	}
	s.fast.SetNoWait(true)
	defer s.fast.SetNoWait(false)
	var ended error
	if back, take, err := c.ev.Inbox.HandOver(s.raw, c.arrived); err == nil {
		select {
		case <-back:
		case ended = <-c.stopped:
		}
		take()
	}
	if ended == nil {
		select { // a caller may have received an error at the end
		case ended = <-c.stopped:
		default:
		}
	}
	return ended
}

// asked reports whether a request waits for its answer.
func (c *Conn) asked() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.pending) > 0
}

// arrived handles what has arrived, on the goroutine of the caller that receives. If the
// connection has not ended, a read that leaves room in the buffer has taken everything.
func (c *Conn) arrived(ended bool) {
	for taken := false; !c.deaf; {
		h, body, missing, err := c.in.parse()
		switch {
		case err != nil:
		case missing == 0:
			err = c.handle(h, body)
		case taken:
			return
		default:
			err = c.in.read(missing)
			taken = !ended && c.in.short
		}
		if errors.Is(err, rawsock.ErrNothing) {
			return
		}
		if err != nil {
			c.deaf = true
			c.stop(received(err))
		}
	}
}

// stop ends receive while callers receive.
func (c *Conn) stop(err error) {
	select {
	case c.stopped <- err:
	default:
	}
}

func (c *Conn) handle(h header, body []byte) error {
	switch {
	case h.kind == kindBusy:
		return nil // it only shows that the daemon is alive
	case h.kind == kindFlushed:
		c.alive.flushed.Store(h.id)
		if c.ev.Flushed != nil {
			c.ev.Flushed(h.arg)
		}
		return nil
	case h.kind == kindError && h.id == 0:
		return decodeError(body)
	default:
		return c.reply(h, body)
	}
}

// reply passes an answer to its request. It holds the lock, so that a request that is cancelled
// meanwhile gets the whole answer or nothing.
func (c *Conn) reply(h header, body []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	r, ok := c.pending[h.id]
	if !ok {
		return nil // cancelled
	}
	err := r.answer(h, body)
	if err == nil {
		delete(c.pending, h.id)
	}
	return err
}
