package testport

import (
	"errors"
	"fmt"
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// Reserve returns a loopback address (host:port) on which nothing listens yet.
func Reserve(tb testing.TB) string {
	tb.Helper()
	// A socket that is bound and does not listen keeps the kernel from choosing its port, but with
	// SO_REUSEADDR it lets a listener that names the port have it.
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		tb.Fatalf("reserve a port: %v", err)
	}
	tb.Cleanup(func() { _ = unix.Close(fd) })
	reuse := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	bind := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	name, err := unix.Getsockname(fd)
	bound, ok := name.(*unix.SockaddrInet4)
	if err = errors.Join(reuse, bind, err); err != nil || !ok {
		tb.Fatalf("reserve a port: %v", err)
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.Port)
}

// Listen listens on an address from [Reserve]. The address is free again as soon as Close returns.
func Listen(tb testing.TB, address string) net.Listener {
	tb.Helper()
	local, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		tb.Fatal(err)
	}
	ln, err := net.ListenTCP("tcp", local)
	if err != nil {
		tb.Fatal(err)
	}
	return listener{ln}
}

type listener struct{ *net.TCPListener }

// Close also shuts the socket down. Otherwise it would go on listening in a child process that
// another test is starting, which has a copy of each descriptor until it runs its program.
func (l listener) Close() error {
	socket, err := l.File()
	if err != nil {
		return l.TCPListener.Close() // it is closed already, and says so
	}
	defer socket.Close()
	err = l.TCPListener.Close()                       // first, so that Accept returns net.ErrClosed
	_ = unix.Shutdown(int(socket.Fd()), unix.SHUT_RD) // fails only after a concurrent Close
	return err
}
