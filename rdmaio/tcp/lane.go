package tcp

import (
	"context"
	"net"

	"github.com/gravenio/graven/rdmaio"
)

// What package verbs needs to send posts by a lane beside the connection.

// OpenLane requests a lane from the daemon, after all earlier requests. It returns ErrLane if the daemon has refused or
// answered invalid values. The session continues without a lane then. A call of Post ends the lane.
func (c *Conn) OpenLane(ctx context.Context, o rdmaio.LaneOffer) (rdmaio.LaneReply, error) {
	body, err := c.call(ctx, kindLane, kindLent, 0, encodeLane(&o))
	if err != nil {
		return rdmaio.LaneReply{}, err
	}
	return decodeLent(body, c.out.limit)
}

// LocalAddr returns the client's address.
func (c *Conn) LocalAddr() net.Addr { return c.conn.LocalAddr() }

// OnEnd registers f, which is called once with the error that ended the session. This happens
// as soon as the connection has ended, before Events.Ended is called and before Close returns;
// both wait for f. If the session has ended already, OnEnd calls f itself. A later OnEnd
// replaces an earlier one.
func (c *Conn) OnEnd(f func(err error)) {
	c.mu.Lock()
	over, err := c.over, c.err
	if !over {
		c.onEnd = f
	}
	c.mu.Unlock()
	if over {
		f(err)
	}
}

// stopLane determines why the session has ended, returns that error, and passes it to the
// function of OnEnd.
func (c *Conn) stopLane(err error) error {
	c.mu.Lock()
	if c.err == nil {
		c.err = err
	}
	err = c.err
	c.over = true
	f := c.onEnd
	c.mu.Unlock()
	if f != nil {
		f(err)
	}
	return err
}

// Watch includes a lane in the check of DeadAfter: the session ends when the lane or the
// connection owes an answer, and neither has received anything for that long. progress returns
// how much the lane has received so far, in any unit, and whether it owes an answer. It may be
// called from any goroutine, perhaps once more after Close has returned, and must not block.
func (c *Conn) Watch(progress func() (count uint32, owed bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alive.progress = progress
}

// Owed says that the lane owes an answer from now on. It is cheap.
func (c *Conn) Owed() { c.alive.watch() }
