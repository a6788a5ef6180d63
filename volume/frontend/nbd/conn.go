package nbd

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/network/rawsock"
	"github.com/gravenio/graven/volume/internal/fastread"
)

// conn is a client's connection.
type conn struct {
	*server
	*export            // what the client has chosen; the disk until then
	opened     *export // the snapshot that is open, or nil
	net        net.Conn
	proxied    proxied                   // nil for a client on this machine
	in         *bufio.Reader             // used by the worker whose turn it is
	head       [nbdwire.RequestSize]byte // the same; it saves an allocation for each request
	ctx        context.Context           //nolint:containedctx // the connection's
	cancel     context.CancelFunc        // closes the socket
	allowed    context.Context           //nolint:containedctx // of requests: it ends with ctx, or by refuseAll
	inBurst    context.Context           //nolint:containedctx // allowed, for a write that another write follows
	refuseAll  context.CancelFunc
	running    sync.WaitGroup               // workers
	number     uint64                       // in the order in which connections were accepted
	structured bool                         // replies to READ are; Linux does not ask for it
	contexts   []string                     // what the client may ask of parts; the ID of the first is 1
	admitted   map[bool]func(byClient bool) // by Visitor.Snapshot: what Options.Admit has returned
	contextsOf string                       // the export that they were chosen for

	turn    chan struct{} // to read the next request; capacity 1
	unread  *request      // was read by the worker before; used by the worker whose turn it is
	refused Code          // the answer to unread, or OK
	workers atomic.Int32
	idle    atomic.Int32   // workers that wait for their turn, or are about to
	busy    sync.WaitGroup // workers that have passed their turn on, and do requests
	gone    atomic.Bool    // the client has gone; see leaving.go
	out     outbox
	queued  queuedReads

	mu  sync.Mutex
	why error

	closing     sync.Once
	linger      atomic.Int64 // nanoseconds; see Visitor.Linger
	closedFirst bool         // the client had closed its end when the server closed the connection
}

// Limits of what the workers of a connection keep.
const (
	maxIdle  = 64 // workers
	maxBegun = 64 // requests that a worker begins before it waits for them
)

// sendBuffer lets a large reply leave in one call. The kernel caps it at net.core.wmem_max.
const sendBuffer = 1 << 20

func newConn(s *server, accepted net.Conn) *conn {
	far, ok := accepted.(proxied)
	if ok {
		accepted = far.Transport()
	}
	if local, ok := accepted.(*net.UnixConn); ok { // TCP sizes its buffer itself
		_ = local.SetWriteBuffer(sendBuffer) // any size works
	}
	socket := rawsock.Of(accepted)
	c := &conn{server: s, export: s.live, net: accepted, proxied: far, in: bufio.NewReaderSize(socket, 64<<10), turn: make(chan struct{}, 1)}
	c.out.init(accepted, socket)
	c.queued.init(c)
	return c
}

// request is a decoded request.
type request struct {
	flags, command uint16
	cookie, off    uint64
	length         uint32
	data           []byte         // of a WRITE, or for a READ
	memory         *buffers       // that data were taken from; nil for none
	buf            *[]byte        // which has them
	loan           *fastread.Loan // if set, it has the bytes of a READ instead of data
	queued         bool           // a READ whose reply must not wait for room in the outbox
	passed         bool           // it has counted against the limits
}

// release gives the memory for the data back.
func (r *request) release() {
	if r.loan != nil {
		r.loan.Return()
		r.loan = nil
	}
	if r.memory != nil {
		r.memory.give(r.buf, r.length)
		r.memory, r.buf, r.data = nil, nil, nil
	}
}

// end ends the connection. Requests that have begun run on, but are not answered.
func (c *conn) end(why error) {
	c.mu.Lock()
	if c.why == nil {
		c.why = why
	}
	c.mu.Unlock()
	c.cancel()
}

func (c *conn) reason() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.why
}

// serve does the connection's requests until it ends. It is counted in running.
func (c *conn) serve() {
	c.addWorker()
	c.turn <- struct{}{}
	c.running.Done()
	c.running.Wait()
	c.queued.running.Wait()
	if c.unread != nil {
		c.unread.release()
	}
}

func (c *conn) addWorker() {
	c.idle.Add(1)
	c.workers.Add(1)
	c.running.Go(c.work)
}

// work takes requests when it is this worker's turn, passes the turn on, and does them. So a request that comes meanwhile never
// waits for these. Workers are used again: a new goroutine has a small stack, and would have to copy it several times.
func (c *conn) work() {
	defer c.workers.Add(-1)
	w := worker{conn: c}
	for {
		select {
		case <-c.turn:
		case <-c.ctx.Done():
			return
		}
		r, code, err := w.take()
		if err == nil {
			err = c.unlessGone(c.out.flush())
		}
		if errors.Is(err, errLeaves) { // all requests before that have to be done
			_ = w.finish(r, code)
			c.busy.Wait()
			c.queued.running.Wait()
			_ = c.out.flush()
		}
		if err != nil {
			c.end(err)
			_ = w.finish(r, code) // waits for what has begun, and answers nothing
			return
		}
		c.idle.Add(-1)
		if c.idle.Load() == 0 && c.workers.Load() < inFlight {
			c.addWorker()
		}
		c.busy.Add(1)
		c.turn <- struct{}{}
		err = w.finish(r, code)
		if c.idle.Load() == 0 && c.workers.Load() >= inFlight { // the next request may have waited for long
			c.noteHangUp()
		}
		c.busy.Done()
		if err != nil {
			c.end(err)
			return
		}
		if c.idle.Add(1) > maxIdle {
			c.idle.Add(-1)
			return
		}
	}
}

// finish does a request and answers it. An error ends the connection.
func (c *conn) finish(r *request, code Code) error {
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx) // the client has gone, and may have a new connection
	}
	for again := code == OK; again; {
		var err error
		if code, err = c.codeOf(c.do(r)); err != nil {
			return err
		}
		again = code == ErrNoSpace && !c.structured && !hungUp(c.net)
	}
	return c.answer(r, code, false)
}

// codeOf returns the answer for an error of the disk, or an error if there is to be none.
func (c *conn) codeOf(err error) (Code, error) {
	if err == nil {
		return OK, nil
	}
	code, hangUp := c.opts.Code(err)
	if c.allowed.Err() != nil {
		code, hangUp = ErrPermission, false
	}
	if hangUp || c.ctx.Err() != nil {
		return OK, err
	}
	return code, nil
}

// errLeaves means that the client has sent DISC.
var errLeaves = errors.New("the client has disconnected")

// read reads a request. A code other than OK is the answer to one that can't be done.
func (c *conn) read() (*request, Code, error) {
	r, err := c.readHeader()
	if err != nil {
		return nil, OK, err
	}
	code := c.check(r)
	if r.command == nbdwire.CmdWrite || r.command == nbdwire.CmdRead && code == OK {
		memory := c.reads
		if r.command == nbdwire.CmdWrite {
			memory = c.writes
		}
		if !memory.TryAcquire(int64(r.length)) {
			c.queued.batch.Submit()
			if err := memory.Acquire(c.ctx, int64(r.length)); err != nil {
				return nil, OK, err
			}
			c.noteHangUp()
		}
		r.memory, r.buf = memory, memory.buffer(r.length)
		r.data = (*r.buf)[:r.length]
	}
	if r.command == nbdwire.CmdWrite {
		if c.in.Buffered() < len(r.data) {
			c.queued.batch.Submit()
		}
		if _, err := io.ReadFull(c.in, r.data); err != nil {
			return r, OK, err
		}
	}
	return r, code, nil
}

// readHeader reads a request without its data.
func (c *conn) readHeader() (*request, error) {
	head := c.head[:]
	if _, err := io.ReadFull(c.in, head); err != nil {
		return nil, err
	}
	if magic := binary.BigEndian.Uint32(head); magic != nbdwire.MagicRequest {
		return nil, fmt.Errorf("a request with magic %#x", magic)
	}
	r := &request{
		flags: binary.BigEndian.Uint16(head[4:]), command: binary.BigEndian.Uint16(head[6:]),
		cookie: binary.BigEndian.Uint64(head[8:]), off: binary.BigEndian.Uint64(head[16:]), length: binary.BigEndian.Uint32(head[24:]),
	}
	if r.command == nbdwire.CmdDisconnect {
		return nil, errLeaves
	}
	if r.command == nbdwire.CmdWrite && r.length > MaxPayload {
		return nil, fmt.Errorf("a WRITE of %d bytes, at most %d", r.length, MaxPayload)
	}
	return r, nil
}

// check returns the answer to a request that can't be done.
func (c *conn) check(r *request) Code {
	flags := uint16(nbdwire.CmdFUA) // costs nothing on any command
	switch r.command {
	case nbdwire.CmdWriteZeroes:
		flags |= nbdwire.CmdNoHole
	case nbdwire.CmdBlockStatus:
		flags |= nbdwire.CmdOne
	}
	size := c.disk.Size()
	outside := r.off > size || uint64(r.length) > size-r.off
	switch {
	case r.flags&^flags != 0:
		return ErrInvalid
	case r.command == nbdwire.CmdFlush:
		return OK
	case c.flags&nbdwire.FlagReadOnly != 0 && (r.command == nbdwire.CmdWrite || r.command == nbdwire.CmdTrim ||
		r.command == nbdwire.CmdWriteZeroes):
		return ErrPermission
	case r.command == nbdwire.CmdRead && (outside || r.length > MaxPayload), r.command == nbdwire.CmdTrim && outside:
		return ErrInvalid
	case r.command == nbdwire.CmdRead, r.command == nbdwire.CmdTrim:
		return OK
	case r.command == nbdwire.CmdBlockStatus && len(c.contexts) > 0 && !outside && r.length > 0:
		return OK
	case r.command == nbdwire.CmdWrite || r.command == nbdwire.CmdWriteZeroes:
		if outside {
			return ErrNoSpace
		}
		return OK
	}
	return ErrInvalid
}

func (c *conn) do(r *request) error {
	if err := c.allowed.Err(); err != nil && r.command != nbdwire.CmdFlush {
		return err
	}
	switch r.command {
	case nbdwire.CmdRead:
		return c.doRead(r)
	case nbdwire.CmdWrite:
		return c.disk.Write(c.allowed, r.data, r.off)
	case nbdwire.CmdTrim:
		return c.disk.Discard(c.allowed, r.off, uint64(r.length))
	case nbdwire.CmdWriteZeroes:
		return c.disk.Zero(c.allowed, r.off, uint64(r.length))
	case nbdwire.CmdBlockStatus:
		var err error
		r.data, err = c.blockStatus(r)
		return err
	}
	return nil // FLUSH: what was answered is durable
}

func (c *conn) doRead(r *request) (err error) {
	if c.lender == nil || r.length <= maxCopied {
		return c.disk.Read(c.allowed, r.data, r.off)
	}
	r.loan, err = c.lender.Lend(c.allowed, r.data, r.off)
	return err
}

// sendData sends the reply to a READ that has succeeded.
func (c *conn) sendData(head []byte, r *request, more bool) error {
	if r.queued {
		c.out.add(head, r.data)
		return nil
	}
	if r.loan != nil {
		return c.out.sendLarge(head, r.loan.Pieces...)
	}
	return c.out.send(head, r.data, more)
}

// answer answers a request. With more, the reply may leave with the next one. A client that has gone gets none.
func (c *conn) answer(r *request, code Code, more bool) error {
	return c.unlessGone(c.sendAnswer(r, code, more))
}

func (c *conn) sendAnswer(r *request, code Code, more bool) error {
	if c.structured && (r.command == nbdwire.CmdRead || r.command == nbdwire.CmdBlockStatus) {
		return c.sendChunk(r, code, more)
	}
	var head [nbdwire.ReplySize]byte
	binary.BigEndian.PutUint32(head[:], nbdwire.MagicReply)
	binary.BigEndian.PutUint32(head[4:], uint32(code))
	binary.BigEndian.PutUint64(head[8:], r.cookie)
	if r.command == nbdwire.CmdRead && code == OK {
		return c.sendData(head[:], r, more)
	}
	return c.out.send(head[:], nil, more)
}
