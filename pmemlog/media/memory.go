package media

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"

	"github.com/gravenio/graven/pmemlog/format"
)

// LineSize is the size of a CPU's cache line, in bytes.
const LineSize = 64

// Memory is persistent memory as a CPU accesses it. Stored data stays in a cache until it
// is flushed. Flushed data has reached the memory when the next fence returns. Until then,
// each 8-byte word may have reached the memory or not, in any order. [PMem] makes a medium
// of a Memory.
//
// All methods but Close may be called from several goroutines. Offsets and lengths are in
// bytes, and must lie within Size. Fence covers only what its own goroutine has flushed and
// streamed.
type Memory interface {
	// Load fills p with the bytes from off on.
	Load(p []byte, off int64) error
	// Store writes p at off through the cache, where it may stay.
	Store(p []byte, off int64) error
	// Stream writes p at off past the cache. It is persistent after the next Fence. off and
	// the length of p must be multiples of LineSize.
	Stream(p []byte, off int64) error
	// StreamSum is Stream, and returns [crc32c.Update] of crc with p.
	StreamSum(p []byte, off int64, crc uint32) (uint32, error)
	// Flush starts to write back the cache lines that hold [off, off+n). They are
	// persistent after the next Fence.
	Flush(off, n int64) error
	// Fence returns when all that was streamed and flushed is persistent.
	Fence() error
	// Short is the largest write, in bytes, for which Store and Flush are faster than
	// Stream. It never changes.
	Short() int
	// Size returns the size in bytes, which never changes.
	Size() int64
	// Close releases the memory without making anything persistent.
	Close() error
}

// Mapping has all the methods that a [PMem] needs of a memory. [OpenMapping] returns one;
// NewPMem makes one of any other Memory.
type Mapping interface {
	Memory
	// View, Zero, Rewrite, DropCache, Reserve, GiveBack and SyncFile are as in [Device].
	View(off, n int64, look func(b []byte) error) error
	Zero(off, n int64) error
	Rewrite(p []byte, off int64) error
	DropCache(off, n int64)
	Reserve(off, n int64) error
	GiveBack(off, n int64) error
	SyncFile() error
	// Place returns the offset in the memory of an address whose access has faulted, and
	// whether it lies there.
	Place(addr uintptr) (off int64, ok bool)
	// Blocks says whether Flush may wait for a disk. It never changes.
	Blocks() bool
	// How says in words what makes stores persistent, and who guarantees it; "" if unknown.
	How() string
}

// simpleMapping makes a Mapping of a Memory.
type simpleMapping struct {
	Memory
	plain
}

func (simpleMapping) View(int64, int64, func([]byte) error) error { return ErrNoView }
func (simpleMapping) Place(uintptr) (int64, bool)                 { return 0, false }
func (simpleMapping) Blocks() bool                                { return false }
func (simpleMapping) How() string                                 { return "" }

// Zero streams zeroes, and returns when they are persistent.
func (m simpleMapping) Zero(off, n int64) error {
	p := PMem{mem: m, size: m.Size()}
	if err := WriteZeroes(unfenced{&p}, off, n); err != nil {
		return err
	}
	return m.Fence()
}

// unfenced writes to a PMem without a fence, so the writes are not persistent when they
// return.
type unfenced struct{ m *PMem }

func (u unfenced) WriteAt(p []byte, off int64) error { return u.m.write(p, off) }

// Span is some bytes, and where in a medium to write them.
type Span struct {
	Off   int64
	Bytes []byte
}

// PMem is a medium of persistent memory. Every write is persistent when it returns, so Sync
// has nothing to do. Persist writes several spans with a single fence.
type PMem struct {
	mem   Mapping
	short int   // mem.Short()
	size  int64 // mem.Size()

	use    sync.RWMutex // held shared during each access to mem
	closed bool
}

var (
	_ Device    = (*PMem)(nil)
	_ Persister = (*PMem)(nil)
)

// NewPMem makes a medium of a memory. Closing the medium closes the memory.
func NewPMem(mem Memory) *PMem {
	m, ok := mem.(Mapping)
	if !ok {
		m = simpleMapping{Memory: mem}
	}
	return &PMem{mem: m, short: mem.Short(), size: mem.Size()}
}

// check returns an error if the medium is closed, or has no n bytes at off. The caller
// holds use.
func (m *PMem) check(off, n int64) error {
	if m.closed {
		return ErrClosed
	}
	return checkRange(m.size, off, n)
}

// begin and end turn a fault during an access to the memory into an error. A method that
// accesses the memory calls both in one statement, so that end runs when it returns:
//
//	defer m.end(m.begin(), &err)
func (m *PMem) begin() (panicked bool) {
	m.use.RLock()
	return debug.SetPanicOnFault(true)
}

func (m *PMem) end(panicked bool, err *error) {
	fault := recover()
	m.use.RUnlock()
	m.caught(fault, panicked, err)
}

func (m *PMem) caught(fault any, panicked bool, err *error) {
	debug.SetPanicOnFault(panicked)
	if fault != nil {
		*err = m.fault(fault)
	}
}

// ReadAt implements [Medium].
func (m *PMem) ReadAt(p []byte, off int64) (err error) {
	defer m.end(m.begin(), &err)
	if err := m.check(off, int64(len(p))); err != nil {
		return err
	}
	return m.mem.Load(p, off)
}

// WriteAt implements [Medium]. The bytes are persistent when it returns.
func (m *PMem) WriteAt(p []byte, off int64) (err error) {
	defer m.end(m.begin(), &err)
	if err := m.check(off, int64(len(p))); err != nil {
		return err
	}
	if err := m.write(p, off); err != nil {
		return err
	}
	return m.mem.Fence()
}

// Persist implements [Persister]. Until it returns, any part of any span may be persistent,
// so no span may depend on another.
func (m *PMem) Persist(spans []Span) (err error) {
	defer m.end(m.begin(), &err)
	if m.closed {
		return ErrClosed
	}
	for _, s := range spans {
		if err := m.write(s.Bytes, s.Off); err != nil {
			return err
		}
	}
	return m.mem.Fence()
}

// Feed returns the spans that are to be persisted together, one at a time. While it
// prepares a span, the one before is on its way to the memory. Each call gets p, which most
// spans are parts of, so the Feed need not store it.
type Feed interface {
	// Next returns the next span, and false when there is none. No span may depend on
	// another.
	Next(p []byte) (Span, bool)
	// Sum returns what to sum while the last span is written, or nil for nothing. It is
	// called only for spans of SumFrom bytes or more.
	Sum(p []byte) *format.Sum
}

// SumFrom is the smallest span, in bytes, for which a checksum during the write can be
// faster than one before it.
const SumFrom = 4 << 10

// PersistFeed implements [Persister]. The caller must keep the medium open until it
// returns: unlike all other methods, this one takes no lock, because a lock would cost as
// much as writing the cache line of a small record.
func (m *PMem) PersistFeed(p []byte, f Feed) (err error) {
	defer func(panicked bool) { m.caught(recover(), panicked, &err) }(debug.SetPanicOnFault(true))
	if m.closed {
		return ErrClosed
	}
	for s, ok := f.Next(p); ok; s, ok = f.Next(p) {
		if err := m.feed(p, s, f); err != nil {
			return err
		}
	}
	return m.mem.Fence()
}

// feed starts to persist a span of p. A short append goes entirely through the cache:
// to mix stores and streams in one append would cost more than either.
func (m *PMem) feed(p []byte, s Span, f Feed) error {
	switch {
	case len(p) <= m.short:
		return m.through(s.Bytes, s.Off)
	case len(s.Bytes) < SumFrom || s.Off%LineSize != 0:
		return m.write(s.Bytes, s.Off)
	default:
		return m.writeSum(s.Bytes, s.Off, f.Sum(p))
	}
}

// through starts to persist p through the cache.
func (m *PMem) through(p []byte, off int64) error {
	if err := m.check(off, int64(len(p))); err != nil {
		return err
	}
	return m.store(p, off)
}

// writeSum is write, and computes the checksum that sum asks for. off is a multiple of
// LineSize.
func (m *PMem) writeSum(p []byte, off int64, sum *format.Sum) error {
	if sum == nil {
		return m.write(p, off)
	}
	if err := m.check(off, int64(len(p))); err != nil {
		return err
	}
	n := sum.Len
	crc, err := m.mem.StreamSum(p[:n], off, sum.CRC)
	if err != nil {
		return err
	}
	sum.CRC, sum.Taken = crc, true
	if n == len(p) {
		return nil
	}
	return m.write(p[n:], off+int64(n))
}

// write starts to persist p. It streams whole lines past the cache, which costs half as
// much as to store and flush them. The bytes before and after them share their cache line
// with other data, so they are stored and flushed.
//
// It must not use a locked instruction, which would wait for earlier streams, as the fence
// does at the end.
func (m *PMem) write(p []byte, off int64) error {
	if err := m.check(off, int64(len(p))); err != nil {
		return err
	}
	if len(p) > 0 && (off|int64(len(p)))%LineSize == 0 {
		return m.mem.Stream(p, off)
	}
	head := min(int64(len(p)), -off&(LineSize-1))
	body := (int64(len(p)) - head) &^ (LineSize - 1)
	if err := m.store(p[:head], off); err != nil {
		return err
	}
	if body > 0 {
		if err := m.mem.Stream(p[head:head+body], off+head); err != nil {
			return err
		}
	}
	return m.store(p[head+body:], off+head+body)
}

func (m *PMem) store(p []byte, off int64) error {
	if len(p) == 0 {
		return nil
	}
	if err := m.mem.Store(p, off); err != nil {
		return err
	}
	return m.mem.Flush(off, int64(len(p)))
}

// WriteBack implements [Persister]. What a network card has written into the memory may
// still lie in the CPU's cache. It is persistent after the next Persist, even one without
// spans.
func (m *PMem) WriteBack(off, n int64) (err error) {
	defer m.end(m.begin(), &err)
	if err := m.check(off, n); err != nil || n == 0 { // msync rejects an empty range
		return err
	}
	return m.mem.Flush(off, n)
}

// Zero implements [Device]. The zeroes are persistent when it returns. A file under the
// memory has its blocks allocated then, so that no later store finds the file system full.
func (m *PMem) Zero(off, n int64) (err error) {
	defer m.end(m.begin(), &err)
	if err := m.check(off, n); err != nil {
		return err
	}
	return m.mem.Zero(off, n)
}

// Rewrite implements [Device]. It writes through the file, if there is one, because the
// file system then replaces a page that the kernel has withdrawn. It returns a [FaultError]
// if there is no file, and ErrUnread if the pages still can't be accessed afterwards.
func (m *PMem) Rewrite(p []byte, off int64) error {
	if err := m.rewrite(p, off); err != nil {
		return err
	}
	if err := m.ReadAt(make([]byte, len(p)), off); err != nil {
		return fmt.Errorf("%w: %w", ErrUnread, err)
	}
	return nil
}

// ErrUnread says that pages have been rewritten but still can't be read. They may become
// readable later, and then count.
var ErrUnread = errors.New("rewritten, but still can't be read")

func (m *PMem) rewrite(p []byte, off int64) (err error) {
	defer m.end(m.begin(), &err)
	if err := m.check(off, int64(len(p))); err != nil {
		return err
	}
	if err := m.mem.Rewrite(p, off); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return &FaultError{Off: off}
}

// SyncFile implements [Device].
func (m *PMem) SyncFile() error {
	m.use.RLock()
	defer m.use.RUnlock()
	if m.closed {
		return nil
	}
	return m.mem.SyncFile()
}

// Written implements [Device]: persistent memory can't tell.
func (m *PMem) Written(int64, int64) int64 { return 0 }

// Holds implements [Device]: no other program's data is known on such memory.
func (m *PMem) Holds() string { return "" }

// Reserve implements [Device].
func (m *PMem) Reserve(off, n int64) error {
	return m.onFile(func() error { return m.mem.Reserve(off, n) })
}

// GiveBack implements [Device].
func (m *PMem) GiveBack(off, n int64) error {
	return m.onFile(func() error { return m.mem.GiveBack(off, n) })
}

func (m *PMem) onFile(do func() error) error {
	m.use.RLock()
	defer m.use.RUnlock()
	if m.closed {
		return nil
	}
	return do()
}

// View implements [Device].
func (m *PMem) View(off, n int64, look func(b []byte) error) (err error) {
	defer m.end(m.begin(), &err)
	if err := m.check(off, n); err != nil {
		return err
	}
	return m.mem.View(off, n, look)
}

// Blocks implements [Persister]: with [DurabilityMsync] a write waits for the file's disk.
func (m *PMem) Blocks() bool { return m.mem.Blocks() }

// How says in words what makes stores persistent, and who guarantees it; "" if unknown.
func (m *PMem) How() string { return m.mem.How() }

// Sync implements [Medium]. It has nothing to do.
func (m *PMem) Sync() error { return nil }

// Size implements [Medium].
func (m *PMem) Size() int64 { return m.size }

// Kind implements [Medium].
func (m *PMem) Kind() Kind { return KindPmem }

// Close implements [Medium]. It waits for accesses to the memory to end. It may be called
// twice.
func (m *PMem) Close() error {
	m.use.Lock()
	defer m.use.Unlock()
	if m.closed {
		return nil
	}
	m.closed = true
	return m.mem.Close()
}
