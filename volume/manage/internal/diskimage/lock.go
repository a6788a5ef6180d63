package diskimage

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// ErrInUse means that a program has the file open to write to it.
var ErrInUse = errors.New("a program writes to it")

// QEMU's programs say by read locks on single bytes what they do with an image, and what they let nobody else do.
const (
	writesByte    = 101
	noWritersByte = 201
)

// Lock returns ErrInUse if QEMU writes to a file, and keeps QEMU from doing so until the file is closed. On a file system without locks, it does nothing.
func Lock(f *os.File) error {
	_ = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Start: noWritersByte, Len: 1})
	other := unix.Flock_t{Type: unix.F_WRLCK, Start: writesByte, Len: 1}
	if unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &other) == nil && other.Type != unix.F_UNLCK {
		return ErrInUse
	}
	return nil
}
