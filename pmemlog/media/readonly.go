package media

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// ReadOnly is a pool's file, block device or device-dax, opened for reading only; it needs
// no write permission. While it is open, a shared lock prevents agents from opening the
// pool, but not other readers. All methods but Close may be called from any goroutine.
type ReadOnly struct {
	f      *os.File
	size   int64
	node   string
	mapped *PMem // for a device-dax, which can be read only through a mapping
}

// OpenReadOnly opens the pool at path. It returns fs.ErrNotExist if there is nothing, a
// [LockedError] if a process uses the pool, and ErrNoPool for a file type that can't hold
// one. It makes nothing persistent: data that an earlier process left only in the page
// cache is read as if it were on the disk.
func OpenReadOnly(path string) (*ReadOnly, error) {
	// Without O_NONBLOCK the open of a named pipe would wait for its writer.
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("pmemlog: open pool read-only: %w", err)
	}
	m := &ReadOnly{f: f}
	if err := m.lock(); err != nil {
		return nil, errors.Join(err, closeFile(f))
	}
	return m, nil
}

func (m *ReadOnly) lock() error {
	info, err := m.f.Stat()
	if err != nil {
		return fmt.Errorf("pmemlog: open pool read-only: %w", err)
	}
	if m.node, m.size, err = measure(m.f, info.Mode()); err != nil {
		return err
	}
	if err := flock(m.f, info, unix.LOCK_SH); err != nil {
		return err
	}
	if m.node == nodeDAX {
		return m.mapDevice()
	}
	// After a failed sync the system marks pages as clean that the disk never received. If
	// it can't drop its cache, the pool is read through it.
	_ = unix.Fadvise(int(m.f.Fd()), 0, 0, unix.FADV_DONTNEED)
	return nil
}

// nodeDAX is what Node returns for a device-dax.
const nodeDAX = "device-dax"

func (m *ReadOnly) mapDevice() error {
	data, err := unix.Mmap(int(m.f.Fd()), 0, int(m.size), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return fmt.Errorf("pmemlog: map pool read-only: %w", err)
	}
	m.mapped = NewPMem(&mapping{f: m.f, size: m.size, device: true, data: data})
	return nil
}

// measure returns the type of file that a pool is in, and its size in bytes.
func measure(f *os.File, mode fs.FileMode) (node string, size int64, err error) {
	switch {
	case mode.IsRegular():
		node = "file"
	case mode&fs.ModeCharDevice != 0:
		var st unix.Stat_t
		if err := unix.Fstat(int(f.Fd()), &st); err != nil {
			return "", 0, fmt.Errorf("pmemlog: measure pool: %w", os.NewSyscallError("fstat", err))
		}
		size, err := deviceSize(sysRoot, &st)
		return nodeDAX, size, err
	case mode&fs.ModeDevice != 0:
		node = "block device"
	case mode.IsDir():
		return "", 0, fmt.Errorf("%w: it is a folder; name the pool's file in it", ErrNoPool)
	default:
		return "", 0, fmt.Errorf("%w: it is neither a file nor a block device", ErrNoPool)
	}
	if size, err = f.Seek(0, io.SeekEnd); err != nil { // Stat returns size 0 for a block device
		return "", 0, fmt.Errorf("pmemlog: measure pool: %w", err)
	}
	return node, size, nil
}

// ReadAt implements [Readable].
func (m *ReadOnly) ReadAt(p []byte, off int64) error {
	if m.mapped != nil {
		return m.mapped.ReadAt(p, off)
	}
	if err := checkRange(m.size, off, int64(len(p))); err != nil {
		return err
	}
	return readFile(m.f, p, off)
}

// Size implements [Readable].
func (m *ReadOnly) Size() int64 { return m.size }

// Node says what the pool is in: "file", "block device" or "device-dax". It doesn't tell
// the pool's [Kind], which is recorded in the pool.
func (m *ReadOnly) Node() string { return m.node }

// NextData returns the offset of the next data at or after off, skipping the holes of a
// sparse file; the size if only a hole follows. Holes read as zeroes.
func (m *ReadOnly) NextData(off int64) int64 {
	at, err := unix.Seek(int(m.f.Fd()), off, unix.SEEK_DATA)
	switch {
	case errors.Is(err, unix.ENXIO):
		return m.size
	case err != nil || at < off: // the file system doesn't report holes: all is data
		return off
	default:
		return min(at, m.size)
	}
}

// Close closes the file, which releases its lock. It may be called twice.
func (m *ReadOnly) Close() error {
	if m.mapped != nil {
		return m.mapped.Close()
	}
	return closeFile(m.f)
}
