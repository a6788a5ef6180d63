package copies

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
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
		_ = (&lineServer{x: x, conn: conn, in: buffered.Reader}).serve() // the client asks by HTTP, which reports errors
	}
	return nil
}

// lineServer is the agent's end of a read line.
type lineServer struct {
	x    *exchange // the request that has opened the line
	conn net.Conn
	in   *bufio.Reader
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
	_, err := s.conn.Write(b)
	return err
}

// lineAnswer has room for the largest answer. An allocation of this size is page-aligned, as direct reads need it.
type lineAnswer [lineBytes + maxRanges]byte

// lineRead is a range that is being read.
type lineRead struct {
	copy   *volumeCopy
	name   format.Name
	off    int64
	p      []byte
	status *byte
}

// answer sends the bytes of all ranges, and then the status of each.
func (s *lineServer) answer(r *lineRequest) error {
	b, ok := s.x.h.answers.Get().(*lineAnswer)
	if !ok {
		b = new(lineAnswer)
	}
	defer s.x.h.answers.Put(b)
	size := 0
	for _, c := range r.ranges {
		size += int(c.n)
	}
	reads, data, status := make([]lineRead, 0, len(r.ranges)), b[:size], b[size:][:len(r.ranges)]
	clear(status)
	for i, c := range r.ranges {
		read := lineRead{s.copyOf(r, i), format.Name{Volume: s.x.copy.volume, Kind: c.kind, Number: c.number}, int64(c.off), data[:c.n], &status[i]}
		if data = data[c.n:]; read.copy != nil && s.x.h.mayNeed(s.x, read.copy, read.name) == nil {
			reads = append(reads, read)
		}
	}
	s.x.h.servesGuest()
	s.readAll(reads, r.stream)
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

// readAll has the disk begin all reads before it waits for the first.
func (s *lineServer) readAll(reads []lineRead, stream bool) {
	d, ctx := s.x.h.disk, context.Background()
	finish := func(r lineRead) {
		if d.readIn(ctx, r.copy, r.name, r.off, r.p) == nil {
			*r.status = rangeDone
		}
	}
	if len(reads) == 1 {
		if stream {
			ctx = objects.InStream(ctx, func(error) {}) // if the file system refuses, the cache is used
		}
		finish(reads[0])
		return
	}
	var others sync.WaitGroup
	begun := reads[:0]
	for _, r := range reads {
		switch d.folder.Fetch(r.copy.dir()+"/"+r.name.String(), r.off, r.p) {
		case objects.Done:
			*r.status = rangeDone
		case objects.Begun:
			begun = append(begun, r)
		case objects.NotBegun:
			if d.lines.waiting.Add(1) > maxWaiting {
				d.lines.waiting.Add(-1)
				begun = append(begun, r)
				continue
			}
			others.Go(func() {
				defer d.lines.waiting.Add(-1)
				finish(r)
			})
		}
	}
	for _, r := range begun {
		finish(r)
	}
	others.Wait()
}
