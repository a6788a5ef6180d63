package rawsock

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/await"
)

const testLimit = 300 * time.Millisecond

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// limitedPair returns a connection with a limit, and its peer, which reads nothing.
func limitedPair(t *testing.T) (conn, peer *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer l.Close()
	address, _ := l.Addr().(*net.TCPAddr)
	conn, err = net.DialTCP("tcp", nil, address)
	must(t, err)
	peer, err = l.AcceptTCP()
	must(t, err)
	t.Cleanup(func() { _, _ = conn.Close(), peer.Close() })
	must(t, conn.SetDeadline(time.Now().Add(await.Patience)))
	LimitSilence(conn, testLimit)
	return conn, peer
}

// dropPackets makes a socket as silent as a lost host.
func dropPackets(t *testing.T, conn *net.TCPConn) {
	t.Helper()
	raw, err := conn.SyscallConn()
	must(t, err)
	drop := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	must(t, raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, drop)
	}))
	if errors.Is(err, unix.EPERM) {
		t.Skip("this user may not filter a socket")
	}
	must(t, err)
}

func flood(conn net.Conn) (err error) {
	for p := make([]byte, 1<<20); err == nil; {
		_, err = conn.Write(p)
	}
	return err
}

func TestSilentHostEndsTheConnection(t *testing.T) {
	t.Parallel()
	conn, peer := limitedPair(t)
	dropPackets(t, peer)
	if err := flood(conn); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want %v", err, net.ErrClosed)
	}
}

func TestClosedWindowLastsWhileItsHostAnswers(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several probes of the window")
	}
	t.Parallel()
	conn, peer := limitedPair(t)
	ended := make(chan error, 1)
	go func() { ended <- flood(conn) }()
	await.Until(t, "the pause between two probes has exceeded the limit", func() bool {
		info := tcpInfo(conn)
		if info == nil {
			t.Fatal("the connection is closed, although its peer answers")
		}
		return info.Backoff >= 3
	})

	dropPackets(t, peer)
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want %v", err, net.ErrClosed)
	}
}
