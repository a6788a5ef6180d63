package media

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio"
)

// File is a medium in a file or on a block device, written with pwrite and synced with
// fdatasync. Only [File.View] maps a part of it, for the duration of the call, so a large
// pool takes no more memory than a small one. The file is locked while it is open; the
// kernel releases the lock when the process ends, even by a crash. A block device is opened
// exclusively, too, so it can't be mounted meanwhile.
type File struct {
	plain
	f    *os.File
	size int64

	use sync.RWMutex // read-locked by writes and allocations, which Close waits for
}

// OpenFile opens an existing file or block device and locks it. It returns a [LockedError]
// if another process, or another File of this one, has locked it, and ErrLocked for a
// device that is mounted or otherwise in use. It drops the page cache, so that after a sync
// reads return what is on the disk, not what failed writes left in the cache.
func OpenFile(path string) (*File, error) {
	f, err := openExclusive(path)
	if errors.Is(err, ErrLocked) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("pmemlog: open pool: %w", Advise(err))
	}
	m, err := lockFile(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := forgetCache(f, 0, 0); err != nil {
		return nil, errors.Join(fmt.Errorf("pmemlog: open pool: %w", err), m.Close())
	}
	return m, nil
}

// forgetCache has the system drop its clean cached pages of [off, off+n); n = 0 means to
// the end. After a failed sync the system marks pages as clean that the disk never
// received, and later syncs succeed without them. Dirty pages stay, and the next sync
// writes them or fails.
func forgetCache(f *os.File, off, n int64) error {
	return os.NewSyscallError("fadvise", unix.Fadvise(int(f.Fd()), off, n, unix.FADV_DONTNEED))
}

// ReadAt implements [Medium].
func (m *File) ReadAt(p []byte, off int64) error {
	if err := checkRange(m.size, off, int64(len(p))); err != nil {
		return err
	}
	return readFile(m.f, p, off)
}

func readFile(f *os.File, p []byte, off int64) error {
	_, err := f.ReadAt(p, off)
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("file has been truncated: %w", io.ErrUnexpectedEOF)
	}
	return err
}

// WriteAt implements [Medium].
func (m *File) WriteAt(p []byte, off int64) error {
	if err := checkRange(m.size, off, int64(len(p))); err != nil {
		return err
	}
	m.use.RLock()
	defer m.use.RUnlock()
	_, err := m.f.WriteAt(p, off)
	return err
}

// Sync implements [Medium] with fdatasync. A process with one processor submits it by AIO if it can: Go would
// otherwise have to hand that processor to another thread for each sync.
func (m *File) Sync() error {
	if runtime.GOMAXPROCS(0) == 1 {
		if err := aio.Fdatasync(m.f); !errors.Is(err, aio.ErrRefused) {
			return err
		}
	}
	return uninterrupted("fdatasync", func() error { return unix.Fdatasync(int(m.f.Fd())) })
}

// uninterrupted repeats a system call that a signal has interrupted, because that is not a
// failure of the medium.
func uninterrupted(name string, call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return os.NewSyscallError(name, err)
		}
	}
}

// Zero implements [Device]. It writes the zeroes, instead of leaving unwritten extents:
// these would make every later sync write the file system's journal, too.
func (m *File) Zero(off, n int64) error { return WriteZeroes(m, off, n) }

// Size implements [Medium].
func (m *File) Size() int64 { return m.size }

// Kind implements [Medium].
func (m *File) Kind() Kind { return KindFile }

// Close closes the file, which releases its lock. It waits for running writes, because another
// process may open the pool next. It may be called twice.
func (m *File) Close() error {
	m.use.Lock()
	defer m.use.Unlock()
	return closeFile(m.f)
}

func closeFile(f *os.File) error {
	if err := unlockAndClose(f); err != nil && !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}
