package nbd

import (
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/objects/direct"
)

// maxQueued limits a connection's queued reads, and so the replies that they leave for a client that takes none.
const maxQueued = 128

// queuedReads are the small reads for which no goroutine waits. The worker goes on with the next request, and the
// goroutine that completes the reads of all connections sends their replies, as far as the socket takes them at once.
type queuedReads struct {
	conn     *conn
	batch    direct.Batch     // used by the worker whose turn it is, which submits it before it waits for anything
	one      [1]fastread.Read // the same; it saves an allocation for each read
	count    atomic.Int32     // reads whose reply has not been sent
	running  sync.WaitGroup
	answered int // replies in the outbox since Flush; used by the completing goroutine
}

func (q *queuedReads) init(c *conn) { q.conn, q.batch.Flusher = c, q }

// try reads as far as the disk can without waiting. A queued read no longer belongs to the caller.
func (q *queuedReads) try(r *request) fastread.State {
	var means fastread.Means
	if q.count.Load() < maxQueued {
		means = fastread.Means{Queue: &q.batch, Then: func(ok bool) { q.complete(r, ok) }}
	}
	q.one[0] = fastread.Read{Off: r.off, P: r.data}
	fastread.Try(q.conn.allowed, q.conn.quick, q.one[:], means)
	state := q.one[0].State
	q.one[0].P = nil

	if state == fastread.Queued {
		q.count.Add(1)
		q.running.Add(1)
	}
	return state
}

// complete puts a read's reply into the outbox, or has the read repeated. It does not block.
func (q *queuedReads) complete(r *request, ok bool) {
	if !ok {
		go func() {
			defer q.end(1)
			q.conn.finishRead(r)
		}()
		return
	}
	r.queued = true
	_ = q.conn.sendAnswer(r, OK, true) // it writes nothing
	r.release()
	q.answered++
}

// Flush implements aio.Flusher.
func (q *queuedReads) Flush() {
	c, n := q.conn, q.answered
	if q.answered = 0; n == 0 || c.out.flushNow() {
		q.end(n)
		return
	}
	go func() {
		defer q.end(n)
		c.endFor(c.unlessGone(c.out.send(nil, nil, false)))
	}()
}

func (q *queuedReads) end(reads int) {
	q.count.Add(int32(-reads))
	for range reads {
		q.running.Done()
	}
}
