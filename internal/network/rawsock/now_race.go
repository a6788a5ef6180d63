//go:build race

package rawsock

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// The race detector takes a write and the read that gets it for an order of events, but only if
// both go through the same package. The peer may use package net, and so package syscall.

func readNow(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func writeNow(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }

// Writev writes as much of bufs as the socket takes without waiting.
func Writev(fd uintptr, bufs [][]byte) (int, error) {
	_, _ = syscall.Write(-1, nil) // fails, but tells the race detector; package syscall has no writev
	return unix.Writev(int(fd), bufs)
}
