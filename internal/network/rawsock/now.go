//go:build !race

package rawsock

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// readNow, writeNow and Writev are system calls on a socket that does not block. Go's scheduler
// is not told of them.

func readNow(fd uintptr, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	return result(n, errno)
}

func writeNow(fd uintptr, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall(unix.SYS_WRITE, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	return result(n, errno)
}

// Writev writes as much of bufs as the socket takes without waiting.
func Writev(fd uintptr, bufs [][]byte) (int, error) {
	var room [8]unix.Iovec
	iov, total := room[:0], 0
	for _, b := range bufs {
		if len(b) > 0 {
			v := unix.Iovec{Base: unsafe.SliceData(b)}
			v.SetLen(len(b))
			iov, total = append(iov, v), total+len(b)
		}
	}
	if total > ShortWrite {
		return unix.Writev(int(fd), bufs)
	}
	n, _, errno := unix.RawSyscall(unix.SYS_WRITEV, fd, uintptr(unsafe.Pointer(unsafe.SliceData(iov))), uintptr(len(iov)))
	return result(n, errno)
}

// result converts what a system call returned. A signal can't interrupt one that does not block.
func result(n uintptr, errno unix.Errno) (int, error) {
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
