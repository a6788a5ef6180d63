package nbd

// batch is the writes that a worker has begun together.
type batch []pending

// pending is a write that has begun, with its request.
type pending struct {
	Ticket
	*request
}

// finish waits for all writes and answers them, and leaves the batch empty. Replies to those that have ended leave together.
func (b *batch) finish(c *conn) error {
	all := *b
	defer func() {
		clear(all)
		*b = all[:0]
	}()
	var failed error
	for i, p := range all {
		code, err := c.codeOf(p.Wait())
		if err != nil {
			failed = err
		}
		if failed != nil {
			continue // the others must be waited for, too
		}
		more := i+1 < len(all) && all[i+1].Ended()
		failed = c.answer(p.request, code, more)
	}
	return failed
}

// finishRead repeats a read that a shortcut has left undone. An error ends the connection.
func (c *conn) finishRead(r *request) {
	defer r.release()
	c.endFor(c.unlessGone(c.out.flush()))
	c.endFor(c.finish(r, OK))
}

// endFor ends the connection if there is an error.
func (c *conn) endFor(err error) {
	if err != nil {
		c.end(err)
	}
}
