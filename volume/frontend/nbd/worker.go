package nbd

import (
	"encoding/binary"
	"sync"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/volume/internal/fastread"
)

// worker does requests.
type worker struct {
	*conn
	begun  batch
	remote remoteReads
}

// take does all quick reads, and begins all writes and reads from a near disk that have arrived. It returns when some have begun, or with a
// request that this worker has to do.
func (w *worker) take() (*request, Code, error) {
	c := w.conn
	defer c.queued.batch.Submit()
	for {
		if c.gone.Load() {
			return nil, OK, c.finishLeft()
		}
		r, code := c.unread, c.refused
		if c.unread = nil; r == nil {
			var err error
			if r, code, err = c.read(); err != nil {
				if r != nil {
					r.release()
				}
				return nil, OK, err
			}
		}
		if code == OK && c.opts.Throttle.Limited() && !w.pass(r) {
			return w.leave(r, code)
		}
		if c.gone.Load() { // it was noticed while the request waited for memory, or for the limits
			c.unread, c.refused = r, code
			continue
		}
		if code != OK || c.quick == nil || c.allowed.Err() != nil {
			return w.leave(r, code)
		}
		if taken, err := w.begin(r); err != nil {
			return nil, OK, err
		} else if !taken {
			return w.leave(r, code)
		}
		if n := w.pending(); n > 0 && (!c.more() || n == maxBegun || len(w.remote) == maxRemote) {
			return nil, OK, nil
		}
		if !c.more() { // the next request may take long
			c.queued.batch.Submit()
			if err := c.unlessGone(c.out.flush()); err != nil {
				return nil, OK, err
			}
		}
	}
}

// begin does or begins a request, if that needs no waiting.
func (w *worker) begin(r *request) (taken bool, err error) {
	c := w.conn
	switch {
	case r.command == nbdwire.CmdRead && r.length <= maxCopied:
		switch c.queued.try(r) {
		case fastread.Done:
			defer r.release()
			return true, c.answer(r, OK, c.more())
		case fastread.Queued:
			return true, nil
		case fastread.Remote:
			if len(w.remote) > 0 || c.more() {
				w.remote = append(w.remote, r)
				return true, nil
			}
		case fastread.Undone:
		}
	case r.command == nbdwire.CmdWrite:
		ctx := c.allowed
		if w.pending()+1 < maxBegun && c.writeFollows() {
			ctx = c.inBurst
		}
		if t := c.quick.Start(ctx, r.data, r.off); t != nil {
			r.release()
			w.begun = append(w.begun, pending{t, r})
			return true, nil
		}
	}
	return false, nil
}

// pending is how many requests have begun.
func (w *worker) pending() int { return len(w.begun) + len(w.remote) }

// more reports whether another request has arrived.
func (c *conn) more() bool { return c.in.Buffered() >= nbdwire.RequestSize }

// writeFollows reports whether the next request is a write that has arrived with all its data.
func (c *conn) writeFollows() bool {
	if !c.more() {
		return false
	}
	head, _ := c.in.Peek(nbdwire.RequestSize) // it is buffered
	return binary.BigEndian.Uint16(head[6:]) == nbdwire.CmdWrite &&
		uint64(binary.BigEndian.Uint32(head[24:])) <= uint64(c.in.Buffered()-nbdwire.RequestSize)
}

// leave returns a request that takes time. If others have begun, it is left to the next worker.
//
//nolint:unparam // its callers return its results
func (w *worker) leave(r *request, code Code) (*request, Code, error) {
	if w.pending() == 0 {
		return r, code, nil
	}
	w.unread, w.refused = r, code
	return nil, OK, nil
}

// finish does and answers what take has returned or begun. An error ends the connection.
func (w *worker) finish(r *request, code Code) error {
	switch {
	case r != nil:
		defer r.release()
		return w.conn.finish(r, code)
	case len(w.begun) == w.pending():
		return w.begun.finish(w.conn)
	case len(w.begun) == 0:
		w.remote.finish(w.conn)
		return nil
	}
	var reading sync.WaitGroup // writes wait for the log, and reads for another host: neither for the other
	defer reading.Wait()
	reading.Go(func() { w.remote.finish(w.conn) })
	return w.begun.finish(w.conn)
}
