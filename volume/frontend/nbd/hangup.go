package nbd

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// hungUp reports whether the peer has closed its end, even if there are data to read.
func hungUp(c net.Conn) bool {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return true
	}
	gone := false
	err = raw.Control(func(fd uintptr) { gone = peerClosed(fd) })
	return gone || err != nil
}

// hangsUpWithin waits for the peer to close its end. Unlike awaitHangUp, it works on a connection whose deadlines have passed.
func hangsUpWithin(c net.Conn, limit time.Duration) bool {
	often := time.NewTicker(5 * time.Millisecond)
	defer often.Stop()
	for end := time.Now().Add(limit); !hungUp(c); <-often.C {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// awaitHangUp returns true when the peer closes its end, and false when the connection's read deadline or the connection ends. Nothing may
// read from the connection meanwhile.
func awaitHangUp(c net.Conn) bool {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := sc.SyscallConn()
	return err == nil && raw.Read(peerClosed) == nil // it calls peerClosed again after each change of the socket
}

func peerClosed(fd uintptr) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0
}
