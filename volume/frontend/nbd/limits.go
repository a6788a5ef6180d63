package nbd

import "github.com/gravenio/graven/internal/network/nbdwire"

// Only the worker whose turn it is waits for the limits, and only with nothing begun. Later requests stay in the
// socket meanwhile, so those of a killed client are dropped like any others (leaving.go).

// cost returns the bytes that a request counts as, and false if limits don't apply to it.
func (c *conn) cost(r *request) (bytes int, limited bool) {
	switch r.command {
	case nbdwire.CmdRead, nbdwire.CmdWrite:
		return int(r.length), c.snapshot == nil
	case nbdwire.CmdTrim, nbdwire.CmdWriteZeroes:
		return 0, true
	}
	return 0, false
}

// pass returns true when the limits allow a request, or when the request will be refused or dropped anyway. It returns
// false, and does not wait, if this worker has begun other requests.
func (w *worker) pass(r *request) bool {
	c, limits := w.conn, w.opts.Throttle
	if bytes, limited := c.cost(r); limited && !r.passed && !limits.Allow(bytes) {
		if w.pending() > 0 {
			return false
		}
		c.queued.batch.Submit()
		c.endFor(c.unlessGone(c.out.flush()))
		_ = limits.Wait(c.allowed, bytes, func() bool { return hungUp(c.net) }) // take checks c.allowed
		c.noteHangUp()
	}
	r.passed = true
	return true
}
