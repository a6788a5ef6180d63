package nbd

import (
	"io"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// A client that disconnects need not wait for its answers: all that it has sent before DISC is done. A client that was killed may have
// left requests, too, and others may have written since: what was not begun when it went is dropped.

// noteHangUp notes whether the client has gone.
func (c *conn) noteHangUp() {
	if hungUp(c.net) {
		c.gone.Store(true)
	}
}

// unlessGone returns the error of a write to the client, or nil if the client has gone.
func (c *conn) unlessGone(err error) error {
	if err != nil {
		c.noteHangUp()
	}
	if c.gone.Load() {
		return nil
	}
	return err
}

// changes reports whether a request matters to others than its client.
func (r *request) changes() bool {
	return r.command != nbdwire.CmdRead && r.command != nbdwire.CmdBlockStatus
}

// finishLeft does what a client that has gone has left, if it has disconnected. It is called instead of reading the next request.
func (c *conn) finishLeft() error {
	var left []*request
	if r := c.unread; r != nil {
		defer r.release()
		if c.unread = nil; c.refused == OK && r.changes() {
			left = append(left, r)
		}
	}
	for {
		r, err := c.readHeader()
		if err == errLeaves { //nolint:errorlint // it is returned as it is
			break
		}
		if err != nil {
			return err
		}
		// What has arrived fits into the socket's buffer, so its memory needs no other limit.
		if r.command == nbdwire.CmdWrite {
			r.data = make([]byte, r.length)
			if _, err := io.ReadFull(c.in, r.data); err != nil {
				return err
			}
		}
		if r.changes() && c.check(r) == OK {
			left = append(left, r)
		}
	}
	for _, r := range left {
		_ = c.do(r) // nobody waits for the answer
	}
	return errLeaves
}
