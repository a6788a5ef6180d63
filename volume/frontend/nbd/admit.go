package nbd

import (
	"errors"
	"io"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/network/rawsock"
)

// Visitor is a client that asks for an export.
type Visitor struct {
	PID      int  // of its process; 0 if that is not known
	Snapshot bool // it asks for a snapshot, and not for the disk
	// Reconnects says that it may connect again, and repeat its requests, when Disconnect is called. Linux does not.
	Reconnects bool
	Disconnect func()
	// Refuse ends the contexts of its requests, and has them and all later ones answered with ErrPermission, except FLUSH.
	Refuse func()
	// Linger has a server that stops wait that long for the client to hang up. The server neither reads nor answers meanwhile.
	Linger func(time.Duration)
}

// notAdmitted is an error of [Options].Admit.
type notAdmitted struct{ error }

func (e notAdmitted) Unwrap() error { return e.error }

var errDisconnected = errors.New("the client has to connect again")

// admit asks once whether the client may use the disk, and once whether it may use snapshots.
func (c *conn) admit(snapshot bool) error {
	if c.opts.Admit == nil || c.admitted[snapshot] != nil {
		return nil
	}
	var leave func(bool)
	var err error
	c.whileConnected(func() { leave, err = c.opts.Admit(c.ctx, c.visitor(snapshot)) })
	if err != nil {
		return notAdmitted{err}
	}
	if c.admitted == nil {
		c.admitted = map[bool]func(bool){}
	}
	c.admitted[snapshot] = leave
	return nil
}

func (c *conn) visitor(snapshot bool) Visitor {
	v := Visitor{PID: rawsock.PeerPID(c.net), Snapshot: snapshot, Reconnects: c.structured, Disconnect: func() { c.end(errDisconnected) }, Refuse: c.refuseAll}
	v.Linger = func(d time.Duration) { c.linger.Store(int64(d)) }
	return v
}

// close closes the connection, and notes whether the client has done so first: the server may not have read that far.
func (c *conn) close() {
	c.closing.Do(func() {
		if linger := time.Duration(c.linger.Load()); linger > 0 && c.reason() == nil {
			_ = c.net.SetDeadline(time.Now())
			c.closedFirst = hangsUpWithin(c.net, linger)
		} else {
			c.closedFirst = hungUp(c.net)
		}
		_ = c.net.Close()
	})
}

// dismiss ends what admit has begun.
func (c *conn) dismiss() {
	c.close()
	why, byClient := c.reason(), c.closedFirst
	for _, gone := range []error{errLeaves, errDone, io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE} {
		byClient = byClient || errors.Is(why, gone)
	}
	for _, leave := range c.admitted {
		leave(byClient)
	}
}
