package nbd

import (
	"sync"
	"sync/atomic"
	"time"
)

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

// reads are those for which a worker has asked the disk together.
type reads []*request

// readsInTurn is for how long reads wait for those before them. Then each gets a goroutine: the disk may be slow for one of them only.
const readsInTurn = time.Millisecond

// finish waits for all reads and answers them, and leaves none. One thread waits instead of one for each, and the replies to those that have
// arrived meanwhile leave together. An error ends the connection.
func (b *reads) finish(c *conn) {
	all := *b
	*b = nil
	var taken atomic.Int32
	next := func() (r *request, i int) {
		if i = int(taken.Add(1)) - 1; i < len(all) {
			r = all[i]
		}
		return r, i
	}
	if len(all) > 1 {
		var others sync.WaitGroup
		others.Add(1)
		late := time.AfterFunc(readsInTurn, func() {
			defer others.Done()
			for r, _ := next(); r != nil; r, _ = next() {
				others.Go(func() { c.finishRead(r, false) })
			}
		})
		defer func() {
			if !late.Stop() {
				others.Wait()
			}
		}()
	}
	for r, i := next(); r != nil; r, i = next() {
		c.finishRead(r, i > 0)
	}
	c.endFor(c.unlessGone(c.out.flush()))
}

// finishRead does a read that has begun. If it may have arrived, its reply may leave with the next one.
func (c *conn) finishRead(r *request, arrived bool) {
	defer r.release()
	if arrived && c.allowed.Err() == nil && c.quick.ReadNow(c.allowed, r.data, r.off) {
		c.endFor(c.answer(r, OK, true))
		return
	}
	c.endFor(c.unlessGone(c.out.flush()))
	c.endFor(c.finish(r, OK))
}

// endFor ends the connection if there is an error.
func (c *conn) endFor(err error) {
	if err != nil {
		c.end(err)
	}
}
