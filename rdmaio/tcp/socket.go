package tcp

import (
	"fmt"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/network/rawsock"
	"github.com/gravenio/graven/rdmaio"
)

// socket is a TCP connection with cheaper reads and short writes.
type socket struct {
	*net.TCPConn
	raw  syscall.RawConn
	fast *rawsock.Socket
}

// newSocket returns a faster version of a connection if it is one by TCP. Its reads poll for the time
// spin before they sleep.
func newSocket(conn net.Conn, spin time.Duration) net.Conn {
	tc, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tc.SyscallConn()
	if err != nil {
		return conn
	}
	return &socket{TCPConn: tc, raw: raw, fast: rawsock.New(tc, raw, spin)}
}

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) { return s.fast.Read(b) }

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) { return s.fast.Write(b) }

// tune configures a socket: it sends small frames without delay, and probes that detect a dead
// peer even while no request is open. The kernel closes the connection when sent bytes are not
// acknowledged for deadAfter.
func tune(conn net.Conn, deadAfter time.Duration) error {
	s, ok := conn.(*socket)
	if !ok {
		return nil
	}
	if err := s.SetNoDelay(true); err != nil {
		return err
	}
	probes := net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 3 * time.Second, Count: 3}
	if err := s.SetKeepAliveConfig(probes); err != nil {
		return err
	}
	var set error
	err := s.raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(deadAfter.Milliseconds()))
	})
	if err != nil {
		return err
	}
	return set
}

// rawConn returns the socket for direct sending, or nil if bytes have to pass through another
// layer, such as TLS.
func rawConn(conn net.Conn) syscall.RawConn {
	if s, ok := conn.(*socket); ok {
		return s.raw
	}
	return nil
}

// lost wraps a network error in rdmaio.ErrLost.
func lost(err error) error {
	return fmt.Errorf("%w: %w", rdmaio.ErrLost, err)
}
