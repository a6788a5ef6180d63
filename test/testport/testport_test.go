package testport

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
)

func wantRefused(t *testing.T, address string) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("a connection while nothing listens: %v", err)
	}
}

// A port stays bound between its listeners, so the kernel gives it to no other socket.
func TestPortStaysReserved(t *testing.T) {
	t.Parallel()
	address := Reserve(t)
	wantRefused(t, address)
	if err := Listen(t, address).Close(); err != nil {
		t.Fatal(err)
	}
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Close(fd) }()
	at := netip.MustParseAddrPort(address)
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("another socket binds to the port: %v", err)
	}
}

// A copy of the descriptor, as a child process has, does not keep a closed listener's address.
func TestListenAgain(t *testing.T) {
	t.Parallel()
	address := Reserve(t)
	for range 2 {
		ln := Listen(t, address)
		inherited, err := ln.(listener).File()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = inherited.Close() })
		if err := ln.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := ln.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept after Close: %v", err)
		}
		wantRefused(t, address)
	}
}
