package rawsock

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// silenceChecks is how often a connection is examined within its limit.
const silenceChecks = 15

// LimitSilence resets a connection whose peer's host owes an acknowledgement, and has sent none for the limit. An idle
// connection also needs keep-alive probes.
//
// TCP_USER_TIMEOUT would also end a connection whose peer only reads nothing, although its host answers each probe of
// the closed window. The pause between these probes doubles up to two minutes, so a host that is lost during a long
// wait is noticed later than the limit.
func LimitSilence(conn *net.TCPConn, limit time.Duration) {
	examineLater(conn, limit, false)
}

// examineLater repeats itself until the connection is closed. It takes two findings in a row, because the first may
// fall between a packet and its answer.
func examineLater(conn *net.TCPConn, limit time.Duration, wasSilent bool) {
	time.AfterFunc(limit/silenceChecks, func() {
		info := tcpInfo(conn)
		if info == nil {
			return
		}
		if silent := silenceOf(info) >= limit; !silent || !wasSilent {
			examineLater(conn, limit, silent)
			return
		}
		_ = conn.SetLinger(0) // or the kernel would deliver old requests when the peer returns
		_ = conn.Close()
	})
}

// silenceOf returns the time since the last acknowledgement, or 0 if none is owed. A single probe may have been lost.
func silenceOf(info *unix.TCPInfo) time.Duration {
	sentSince := info.Unacked > 0 && info.Last_data_sent < info.Last_ack_recv
	if !sentSince && info.Probes < 2 {
		return 0
	}
	return time.Duration(info.Last_ack_recv) * time.Millisecond
}

// tcpInfo returns nil if the connection is closed.
func tcpInfo(conn *net.TCPConn) (info *unix.TCPInfo) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // it fails for a closed connection
			info, _ = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) // each TCP socket has that
		})
	}
	return info
}
