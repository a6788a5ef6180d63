package copies

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/files/aio"
	"github.com/gravenio/graven/internal/network/rawsock"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects/direct"
)

const (
	// maxLines is how many read lines a disk has at a time. Further clients read by HTTP, whose connections also serve their other requests.
	maxLines = 512
	// maxWaiting is how many goroutines a disk has, besides those of its lines, for reads that the file system can't begin without waiting. On a disk that
	// hangs, each holds a thread.
	maxWaiting = 128
)

// openLines are a disk's read lines. An HTTP server forgets the connections that it hands over, so the disk closes them.
type openLines struct {
	count, waiting atomic.Int64 // see maxLines and maxWaiting

	mu     sync.Mutex
	conns  map[net.Conn]struct{}
	closed bool
}

// add returns false if the disk is closed.
func (l *openLines) add(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns == nil {
		l.conns = map[net.Conn]struct{}{}
	}
	l.conns[c] = struct{}{}
	return !l.closed
}

func (l *openLines) remove(c net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// close ends all lines, and does not wait for their peers.
func (l *openLines) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for c := range l.conns {
		if secure, ok := c.(interface{ NetConn() net.Conn }); ok {
			c = secure.NetConn()
		}
		_ = c.Close() // its handler may have closed it
	}
}

// line turns the request's connection into a read line, and serves it until it ends.
func (h *handler) line(x *exchange) error {
	if asked := x.r.Header.Get("Upgrade"); asked != lineProtocol {
		return fmt.Errorf("%w: the header Upgrade must be %s, not %.40q", ErrRequest, lineProtocol, asked)
	}
	defer h.disk.lines.count.Add(-1)
	if h.disk.lines.count.Add(1) > maxLines {
		x.w.WriteHeader(http.StatusTooManyRequests)
		return nil
	}
	conn, buffered, err := x.conn.Hijack()
	if err != nil {
		x.w.WriteHeader(http.StatusNotImplemented) // such as with HTTP/2
		return nil                                 //nolint:nilerr // the status is the answer
	}
	defer conn.Close()
	defer h.disk.lines.remove(conn)
	if h.disk.lines.add(conn) {
		_ = newLineServer(x, conn, buffered.Reader).serve() // the client asks by HTTP, which reports errors
	}
	return nil
}

// lineServer is the agent's end of a read line.
type lineServer struct {
	x     *exchange // the request that has opened the line
	conn  net.Conn
	in    *bufio.Reader
	out   io.Writer
	batch direct.Batch
}

func newLineServer(x *exchange, conn net.Conn, in *bufio.Reader) *lineServer {
	socket := rawsock.Of(conn)
	if in.Buffered() == 0 { // as with every client that waits for the upgrade
		in = bufio.NewReader(socket)
	}
	return &lineServer{x: x, conn: conn, in: in, out: socket}
}

func (s *lineServer) serve() error {
	const switched = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %s\r\n\r\n"
	if err := s.send(fmt.Appendf(nil, switched, lineProtocol, headerVolume, s.x.copy.volume)); err != nil {
		return err
	}
	var r lineRequest
	for b := make([]byte, maxRanges*rangeSize); ; {
		if err := s.conn.SetReadDeadline(time.Now().Add(s.x.h.silence)); err != nil {
			return err
		}
		if err := r.decode(s.in, b); err != nil {
			return err
		}
		if err := s.x.admit(false); err != nil { // the copy may be gone, or the grant be no longer valid
			return err
		}
		if err := s.answer(&r); err != nil {
			return err
		}
	}
}

func (s *lineServer) send(b []byte) error {
	if err := s.conn.SetWriteDeadline(time.Now().Add(s.x.h.silence)); err != nil {
		return err
	}
	_, err := s.out.Write(b)
	return err
}

// longAnswer is from how many bytes on an answer is read into huge pages.
const longAnswer = 128 << 10

// answerBuffers are those of a handler's lines. Each has room for the status of all ranges.
type answerBuffers struct{ short, long aio.Pool }

func newAnswerBuffers() *answerBuffers {
	return &answerBuffers{aio.Pool{Size: longAnswer - aio.Unit + maxRanges}, aio.Pool{Size: lineBytes + maxRanges}}
}

func (a *answerBuffers) poolFor(size int) *aio.Pool {
	if size+maxRanges <= a.short.Size {
		return &a.short
	}
	return &a.long
}

// answer sends the bytes of all ranges, and then the status of each.
func (s *lineServer) answer(r *lineRequest) error {
	size := 0
	for _, c := range r.ranges {
		size += int(c.n)
	}
	pool := s.x.h.answers.poolFor(size)
	buffer := pool.Get()
	defer pool.Put(buffer)
	b := buffer.Bytes
	reads, data, status := make([]lineRead, 0, len(r.ranges)), b[:size], b[size:][:len(r.ranges)]
	clear(status)
	var masked []maskedRead
	for i, c := range r.ranges {
		name := format.Name{Volume: s.x.copy.volume, Kind: c.kind, Number: c.number}
		read := lineRead{s.copyOf(r, i), name, int64(c.off), data[:c.n], &status[i]}
		if data = data[c.n:]; read.copy == nil {
			continue
		}
		if mask, err := s.x.h.maskFor(s.x, read.copy, name); err == nil {
			reads = append(reads, read)
			if mask != nil {
				masked = append(masked, maskedRead{read, mask})
			}
		}
	}
	s.x.h.servesGuest()
	s.readAll(reads, r.stream)
	for _, m := range masked {
		if *m.status == rangeDone && s.x.h.disk.applyMask(m.mask, m.copy, m.name, m.off, m.p) != nil {
			*m.status = 0
		}
	}
	data = b[:size]
	for i, c := range r.ranges {
		if status[i] != rangeDone {
			clear(data[:c.n]) // the buffer has served other clients
		}
		data = data[c.n:]
	}
	return s.send(b[:size+len(status)])
}

// copyOf returns the copy of a range, or nil. The right to read one copy of a volume covers its other parts on this disk.
func (s *lineServer) copyOf(r *lineRequest, i int) *volumeCopy {
	if len(r.copies) == 0 {
		return s.x.copy
	}
	if c, err := s.x.h.disk.find(r.copies[i].String()); err == nil && c.volume == s.x.copy.volume {
		return c
	}
	return nil
}
