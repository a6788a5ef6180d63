package media

import (
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

// Volatile is a medium of anonymous memory. It uses memory only for pages that have been
// written. Its data is lost at Close.
type Volatile struct {
	plain
	mu   sync.RWMutex // for the race detector: reads and writes of the same bytes may overlap
	data []byte       // nil once closed
	size int64

	mapping sync.Mutex
	mapped  map[int64]bool // offsets of the views since the last Zero; one for each ring
}

// NewVolatile maps size bytes of zeroes.
func NewVolatile(size int64) (*Volatile, error) {
	if size <= 0 || int64(int(size)) != size {
		return nil, fmt.Errorf("%w: size of a volatile medium is %d bytes, must be positive", ErrRange, size)
	}
	data, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE|unix.MAP_NORESERVE)
	if err != nil {
		return nil, fmt.Errorf("pmemlog: map %d bytes of memory: %w", size, err)
	}
	return &Volatile{data: data, size: size, mapped: map[int64]bool{}}, nil
}

// ReadAt implements [Medium].
func (v *Volatile) ReadAt(p []byte, off int64) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if err := v.check(off, int64(len(p))); err != nil {
		return err
	}
	copy(p, v.data[off:])
	return nil
}

// WriteAt implements [Medium].
func (v *Volatile) WriteAt(p []byte, off int64) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.check(off, int64(len(p))); err != nil {
		return err
	}
	copy(v.data[off:], p)
	return nil
}

// Zero implements [Device]. It returns whole pages to the system, which is fast and keeps
// the medium sparse.
func (v *Volatile) Zero(off, n int64) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.check(off, n); err != nil {
		return err
	}
	page := int64(unix.Getpagesize())
	from, to := (off+page-1)/page*page, (off+n)/page*page
	if from >= to {
		clear(v.data[off : off+n])
		return nil
	}
	clear(v.data[off:from])
	clear(v.data[to : off+n])
	v.mapping.Lock()
	clear(v.mapped)
	v.mapping.Unlock()
	if err := unix.Madvise(v.data[from:to], unix.MADV_DONTNEED); err != nil {
		return fmt.Errorf("return %d bytes of memory: %w", to-from, err)
	}
	return nil
}

// Bytes returns the memory itself, which is valid until Close.
func (v *Volatile) Bytes() []byte { return v.data }

// View implements [Device].
func (v *Volatile) View(off, n int64, look func(b []byte) error) error {
	v.mapOnce(off, n)
	return look(v.data[off : off+n : off+n])
}

// mapOnce maps the unwritten pages of a view, which takes no memory. A scan touches each page of a ring, and a fault
// for each would be most of its time.
func (v *Volatile) mapOnce(off, n int64) {
	v.mapping.Lock()
	defer v.mapping.Unlock()
	if !v.mapped[off] {
		v.mapped[off] = true
		page := int64(unix.Getpagesize())
		_ = unix.Madvise(v.data[off/page*page:off+n], unix.MADV_POPULATE_READ) // otherwise the faults do it
	}
}

// Sync implements [Medium]. It has nothing to do.
func (v *Volatile) Sync() error { return nil }

// Size implements [Medium].
func (v *Volatile) Size() int64 { return v.size }

// Kind implements [Medium].
func (v *Volatile) Kind() Kind { return KindVolatile }

// Close returns the memory to the system. It may be called twice.
func (v *Volatile) Close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.data == nil {
		return nil
	}
	data := v.data
	v.data = nil
	return unix.Munmap(data)
}

func (v *Volatile) check(off, n int64) error {
	if v.data == nil {
		return ErrClosed
	}
	return checkRange(v.size, off, n)
}
