package media

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// IsBlockDevice says whether path is a block device, or a link to one.
func IsBlockDevice(path string) bool {
	info, err := os.Stat(path)
	return err == nil && blockDevice(info)
}

func blockDevice(info os.FileInfo) bool {
	return info.Mode()&(os.ModeDevice|os.ModeCharDevice) == os.ModeDevice
}

// How long openExclusive waits for a busy device, and the backoff between its attempts.
const (
	busyPatience = time.Second
	busyBackoff  = 10 * time.Millisecond
)

// openExclusive opens a file for reading and writing. It opens a block device only if the
// device is neither mounted nor otherwise in use on this machine.
//
// A device can stay busy for a moment after its pool was closed: a child process that was being
// started then has a copy of the descriptor until it runs its program. No system call revokes
// the copy's claim, so openExclusive waits, unless another process has locked the pool.
func openExclusive(path string) (*os.File, error) {
	if !IsBlockDevice(path) {
		return os.OpenFile(path, os.O_RDWR, 0)
	}
	deadline := time.Now().Add(busyPatience)
	for {
		last := !time.Now().Before(deadline)
		f, err := os.OpenFile(path, os.O_RDWR|unix.O_EXCL, 0)
		if !errors.Is(err, unix.EBUSY) {
			return f, err
		}
		if locked := lockedByProcess(path); locked != nil {
			return nil, locked
		}
		if last {
			return nil, fmt.Errorf("%w: %s is mounted, or part of a volume or of swap space; end that use, or choose another device: %w", ErrLocked, path, err)
		}
		<-time.After(busyBackoff)
	}
}

// lockedByProcess returns a [LockedError] if the system names a process that has locked the pool
// at path, and nil otherwise.
func lockedByProcess(path string) error {
	if info, err := os.Stat(path); err == nil {
		var locked *LockedError
		if errors.As(lockedBy(path, info), &locked) && locked.PID != 0 {
			return locked
		}
	}
	return nil
}

// sizeOf returns the size of an open file or block device, in bytes.
func sizeOf(f *os.File, info os.FileInfo) (int64, error) {
	if !blockDevice(info) {
		return info.Size(), nil
	}
	return f.Seek(0, io.SeekEnd)
}
