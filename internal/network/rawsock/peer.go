package rawsock

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// PeerPID returns the ID of the process at the other end of a unix socket, or 0.
func PeerPID(conn net.Conn) (pid int) {
	sc, ok := conn.(syscall.Conn)
	if !ok {
		return 0
	}
	if raw, err := sc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // it fails for a connection that has ended
			if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
				pid = int(cred.Pid)
			}
		})
	}
	return pid
}
