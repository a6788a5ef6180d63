package admission

import (
	"time"

	"github.com/gravenio/graven/internal/volumes/roster"
)

// client is what a gateway knows of a machine's connections. It is guarded by the gate's lock.
type client struct {
	session *session // nil unless it is connected

	// lost says that a connection has ended without a disconnect in order. An idle guest notices
	// that only at its next request, which may come hours later.
	lost bool
	// ousted counts the open connections that newer ones have closed, since a connection that has
	// written has ended.
	ousted    int
	displaced []time.Time // when the last few were closed

	leaves   roster.State  // in which it has disconnected in order; "" unless that has yet to be recorded
	leavesBy roster.Action // which records it
	doubted  int64         // the roster for which its leave was proposed, which may still be applied
}

// connect makes a session the client's only one.
func (c *client) connect(s *session) {
	s.client, s.ousted = c, c.ousted
	if former := c.session; former != nil && !former.refused { // a refused guest must not reconnect
		former.visitor.Disconnect()
		former.displaced = true
		c.ousted++
		c.displaced = append(c.displaced[max(0, len(c.displaced)+1-contests):], time.Now())
	}
	c.session = s
}

// left decides what the end of a session means for the roster.
//
// After a lost connection, the next one is either of the guest that has reconnected, or of a second
// program such as qemu-img. A connection that writes counts as the guest's, unless it has closed an
// open connection. So a guest that has outlasted a failover still frees the volume when it stops.
// In all other cases a guest may be left, and the client becomes dormant at most.
func (c *client) left(s *session, inOrder bool, state roster.State) {
	if c.session != s {
		if s.displaced && inOrder { // it had disconnected already
			c.ousted = max(0, c.ousted-1)
		}
		return
	}
	if c.session = nil; s.wrote.Load() {
		c.lost, c.ousted = c.ousted > s.ousted, 0
	}
	switch {
	case !inOrder:
		c.lost = true
	case s.refused && state != roster.Replaced:
	case c.ousted > 0: // a second program has read the disk under a guest, which keeps the volume
	case !c.lost:
		c.leaves, c.leavesBy = state, roster.Leave
	case state != roster.Replaced:
		c.leaves, c.leavesBy = state, roster.Suspend
	}
}
