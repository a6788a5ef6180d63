package tcp

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"github.com/gravenio/graven/internal/network/rawsock"
)

// sockets returns the two ends of a connection.
func sockets(tb testing.TB) (client, server net.Conn) {
	tb.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	client, err = net.Dial("tcp", ln.Addr().String())
	if err != nil {
		tb.Fatal(err)
	}
	server, err = ln.Accept()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = client.Close()
		_ = server.Close()
	})
	return newSocket(client, 0), newSocket(server, 10*time.Microsecond)
}

// TestSocketIsAConn has the tests of package nettest use sockets as they use any other net.Conn.
func TestSocketIsAConn(t *testing.T) {
	t.Parallel()
	nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
		c1, c2 = sockets(t)
		return c1, c2, func() {
			_ = c1.Close()
			_ = c2.Close()
		}, nil
	})
}

// TestSocketWrites writes more than the kernel takes at once, in one call and in many short ones.
func TestSocketWrites(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, rawsock.ShortWrite, rawsock.ShortWrite + 1, 16 << 20} {
		client, server := sockets(t)
		want := bytes.Repeat([]byte("0123456789abcde"), 16<<20/15)
		wrote := make(chan error, 1)
		go func() {
			for left := want; len(left) > 0; {
				n, err := client.Write(left[:min(size, len(left))])
				if err != nil {
					wrote <- err
					return
				}
				if left = left[n:]; size == 1 && len(want)-len(left) == 1000 {
					size = rawsock.ShortWrite
				}
			}
			wrote <- client.Close()
		}()
		got, err := io.ReadAll(server)
		if err := errors.Join(err, <-wrote); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got, want) {
			t.Errorf("writes of %d bytes: %d arrived, want %d, or they differ", size, len(got), len(want))
		}
	}
}

// TestSocketErrors compares the errors of sockets with those of package net.
func TestSocketErrors(t *testing.T) {
	t.Parallel()
	client, server := sockets(t)
	if err := client.SetReadDeadline(time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	_, err := client.Read(make([]byte, 1))
	if want := "read tcp " + client.LocalAddr().String() + "->" + client.RemoteAddr().String() + ": i/o timeout"; !errors.Is(err, os.ErrDeadlineExceeded) || err.Error() != want {
		t.Errorf("read after the deadline: %v, want %s", err, want)
	}
	if _, err := client.Write([]byte("unread")); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(server, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(client.SetReadDeadline(time.Time{}), server.Close()); err != nil { // with bytes left: a reset
		t.Fatal(err)
	}
	_, err = client.Read(make([]byte, 1))
	if want := "read tcp " + client.LocalAddr().String() + "->" + client.RemoteAddr().String() + ": read: connection reset by peer"; !errors.Is(err, syscall.ECONNRESET) || err.Error() != want {
		t.Errorf("read after a reset: %v, want %s", err, want)
	}
	if _, err := client.Write([]byte("too late")); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("write after a reset: %v, want %v", err, syscall.EPIPE)
	}
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("read after Close: %v, want %v", err, net.ErrClosed)
	}
}
