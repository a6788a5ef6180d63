package rdmaio

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Memory is zeroed memory outside Go's heap. It keeps its address until Close, so a network
// card can read it until then. All methods may be called from any goroutine.
type Memory struct {
	bytes []byte
	used  atomic.Bool // something is attached

	mu       sync.Mutex
	closed   bool
	attached map[any]io.Closer
	refused  error // see RefuseAttach
}

// NewMemory maps size bytes. They use RAM only once they are written.
func NewMemory(size uint64) (*Memory, error) {
	if size == 0 || size > math.MaxInt {
		return nil, fmt.Errorf("rdmaio: memory of %d bytes: must be 1 to %d", size, math.MaxInt)
	}
	b, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil, fmt.Errorf("rdmaio: map %d bytes of memory: %w", size, err)
	}
	_ = unix.Madvise(b, unix.MADV_HUGEPAGE) // fewer page faults when it is filled; kernels without huge pages refuse
	return &Memory{bytes: b, attached: map[any]io.Closer{}}, nil
}

// Bytes returns the memory. Accessing it after Close crashes the process.
func (m *Memory) Bytes() []byte { return m.bytes }

// Attach returns what open has made of the memory for this key, such as its registration with a
// card. It calls open only once per key. Close closes the result.
func (m *Memory) Attach(key any, open func(b []byte) (io.Closer, error)) (io.Closer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, fmt.Errorf("rdmaio: memory: %w", os.ErrClosed)
	}
	if c := m.attached[key]; c != nil || m.refused != nil {
		return c, m.refused
	}
	c, err := open(m.bytes)
	if err == nil {
		m.attached[key] = c
		m.used.Store(true)
	}
	return c, err
}

// RefuseAttach has Attach fail with an error. Call it before the memory is used.
func (m *Memory) RefuseAttach(why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refused = why
}

// IsAttached reports whether anything is attached. It never waits.
func (m *Memory) IsAttached() bool { return m.used.Load() }

// Release gives the whole pages of a range back to the system; they read as zeroes afterwards. It
// does nothing and returns false if anything is attached: a card would go on reading the old pages.
func (m *Memory) Release(off, n uint64) bool {
	if !m.mu.TryLock() { // a registration takes long
		return false
	}
	defer m.mu.Unlock()
	if m.closed || len(m.attached) > 0 { // rule: registered memory is never released
		return false
	}
	page := uint64(os.Getpagesize())
	from, to := (off+page-1)/page*page, (off+n)/page*page
	return from >= to || unix.Madvise(m.bytes[from:to], unix.MADV_DONTNEED) == nil
}

// Close closes everything attached and unmaps the memory. If something attached can't be
// closed, the memory stays mapped, because a card may still read it.
func (m *Memory) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil
	}
	m.closed = true
	var failed error
	for _, c := range m.attached {
		failed = errors.Join(failed, c.Close())
	}
	if failed != nil {
		return fmt.Errorf("rdmaio: memory stays mapped: %w", failed)
	}
	return os.NewSyscallError("munmap", unix.Munmap(m.bytes))
}
