package rawsock

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Socket reads and writes a connection.
type Socket struct {
	conn    net.Conn
	raw     syscall.RawConn
	in, out transfer
}

// Of returns the socket of a connection, or the connection itself if it is no plain TCP or unix socket.
func Of(conn net.Conn) io.ReadWriter {
	var raw syscall.RawConn
	switch c := conn.(type) {
	case *net.TCPConn:
		raw, _ = c.SyscallConn()
	case *net.UnixConn:
		raw, _ = c.SyscallConn()
	}
	if raw == nil {
		return conn
	}
	return New(conn, raw, 0)
}

// transfer has the arguments and results of a system call, so that none needs a closure of its own.
type transfer struct {
	mu     sync.Mutex
	b      []byte
	n      int
	err    error
	call   func(fd uintptr) bool
	nowait bool // ErrNothing is returned instead of waiting
}

// ErrNothing means that nothing has arrived.
var ErrNothing = errors.New("nothing has arrived")

// A garbage collection waits for calls that the scheduler does not know of, so they must be short.
const (
	ShortRead  = 256 << 10 // bytes, copied within 50 µs
	ShortWrite = 64 << 10  // the kernel may deliver them in the same call, if the peer is on this host
)

// New returns the socket of a connection. Its reads poll for the time spin before they sleep.
func New(conn net.Conn, raw syscall.RawConn, spin time.Duration) *Socket {
	s := &Socket{conn: conn, raw: raw}
	s.in.call = func(fd uintptr) bool {
		s.in.n, s.in.err = readNow(fd, s.in.b)
		if spin > 0 {
			for begun := time.Now(); errors.Is(s.in.err, unix.EAGAIN) && time.Since(begun) < spin; {
				s.in.n, s.in.err = readNow(fd, s.in.b)
			}
		}
		return s.in.nowait || !errors.Is(s.in.err, unix.EAGAIN)
	}
	s.out.call = func(fd uintptr) bool {
		s.out.n, s.out.err = writeNow(fd, s.out.b)
		return true
	}
	return s
}

// Read implements io.Reader.
func (s *Socket) Read(b []byte) (int, error) {
	b = b[:min(len(b), ShortRead)]
	s.in.mu.Lock()
	defer s.in.mu.Unlock()
	s.in.b = b
	err := s.raw.Read(s.in.call)
	s.in.b = nil
	switch {
	case err != nil:
		return 0, s.explain("read", err)
	case s.in.nowait && errors.Is(s.in.err, unix.EAGAIN):
		return 0, ErrNothing
	case s.in.err != nil:
		return 0, s.explain("read", os.NewSyscallError("read", s.in.err))
	case s.in.n == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return s.in.n, nil
}

// SetNoWait decides whether later reads return ErrNothing if nothing has arrived.
func (s *Socket) SetNoWait(on bool) {
	s.in.mu.Lock()
	defer s.in.mu.Unlock()
	s.in.nowait = on
}

// Write implements io.Writer.
func (s *Socket) Write(b []byte) (int, error) {
	if len(b) > ShortWrite {
		return s.conn.Write(b)
	}
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	s.out.b = b
	err := s.raw.Write(s.out.call)
	s.out.b = nil
	switch {
	case err != nil:
		return 0, s.explain("write", err)
	case errors.Is(s.out.err, unix.EAGAIN):
		return s.conn.Write(b) // waits
	case s.out.err != nil:
		return 0, s.explain("write", os.NewSyscallError("write", s.out.err))
	case s.out.n < len(b):
		n, err := s.conn.Write(b[s.out.n:])
		return s.out.n + n, err
	}
	return len(b), nil
}

// WriteNow writes as much as the socket takes without waiting, and returns how much that was. An error is
// left for the next Write. No other write may be waiting.
func (s *Socket) WriteNow(b []byte) (n int) {
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	for full := false; n < len(b) && !full; n += s.out.n {
		s.out.b, s.out.n = b[n:min(len(b), n+ShortWrite)], 0
		full = s.raw.Write(s.out.call) != nil || s.out.n < len(s.out.b)
		s.out.n = max(0, s.out.n)
	}
	s.out.b = nil
	return n
}

// explain makes an error look as if package net had returned it.
func (s *Socket) explain(op string, err error) error {
	var known *net.OpError
	if errors.As(err, &known) {
		known.Op = op
		return known
	}
	return &net.OpError{Op: op, Net: s.conn.LocalAddr().Network(), Source: s.conn.LocalAddr(), Addr: s.conn.RemoteAddr(), Err: err}
}
