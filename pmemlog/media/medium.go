package media

import (
	"errors"
	"fmt"
	"io"
	"sync"
)

// Kind is the type of medium that a pool is stored on. It is recorded in the pool.
type Kind uint32

// The kinds of media.
const (
	KindFile     Kind = 1 // a file or block device; fdatasync makes writes persistent
	KindVolatile Kind = 2 // memory, for tests and demonstrations; lost when the process ends
	KindPmem     Kind = 3 // persistent memory; CPU instructions make writes persistent
)

// String returns the name that flags and output use for the kind.
func (k Kind) String() string {
	switch k {
	case KindFile:
		return "file"
	case KindVolatile:
		return "volatile"
	case KindPmem:
		return "pmem"
	default:
		return fmt.Sprintf("kind %d", uint32(k))
	}
}

// Medium is what a pool is stored on: bytes that can be made persistent. All methods may be
// called from several goroutines. A read during a write of the same bytes may return any
// mixture of old and new bytes. Offsets and sizes are in bytes.
type Medium interface {
	// ReadAt fills p with the bytes from off on, or fails; there are no short reads.
	ReadAt(p []byte, off int64) error
	// WriteAt writes p at off; the range must lie within Size. Until Sync has returned, a
	// crash may keep all, a part or none of the bytes.
	WriteAt(p []byte, off int64) error
	// Sync makes all writes persistent that returned before it was called.
	Sync() error
	// Size returns the size in bytes, which never changes.
	Size() int64
	// Kind never changes. A medium of KindPmem must have all methods of PMem.
	Kind() Kind
	// Close releases the medium without making anything persistent.
	Close() error
}

// Device has all the methods that a pool needs of a medium. The media of this package are
// Devices; [AsDevice] makes one of any other Medium.
type Device interface {
	Medium
	// View calls look with the bytes of [off, off+n) in place, without a copy. It returns
	// look's error, a [FaultError] if a byte can't be accessed, or ErrNoView if the medium
	// doesn't support this. The bytes are valid until look returns; if the medium is
	// memory, until Close.
	View(off, n int64, look func(b []byte) error) error
	// Zero sets [off, off+n) to zeroes, with the guarantees of WriteAt.
	Zero(off, n int64) error
	// Rewrite repairs pages that can't be accessed, by writing them whole. off and the
	// length of p must be multiples of the page size. When it returns, the pages are
	// persistent and can be read. It returns errors.ErrUnsupported if writing whole pages
	// repairs nothing on this medium.
	Rewrite(p []byte, off int64) error
	// DropCache has the system drop clean cached pages of [off, off+n), so that the next
	// read comes from the medium. Pages not yet written stay, so it may be called during
	// writes. It does nothing if the medium has no such cache, and it may leave pages in
	// the cache.
	DropCache(off, n int64)
	// Reserve allocates the space for [off, off+n) on the file system, if there is one, so
	// that a full file system is reported before much is written.
	Reserve(off, n int64) error
	// GiveBack frees the space of [off, off+n), and discards what is written there.
	GiveBack(off, n int64) error
	// Written returns how many bytes from off on, n at most, have been written without a
	// gap; 0 if the medium can't tell. The rest reads as zeroes, too, but may have no space
	// allocated.
	Written(off, n int64) int64
	// SyncFile syncs the file system under persistent memory. It fails if the file system
	// has failed. It returns nil if there is no file system, or if Sync does this.
	SyncFile() error
	// Holds names the data of other programs on the medium, or returns "" if none is known.
	Holds() string
}

// Persister has the additional methods of a medium of KindPmem. Its writes are persistent
// when they return, and several writes together cost little more than one.
type Persister interface {
	// Persist writes all spans and returns when they are persistent. If it is interrupted,
	// any part of any span may be persistent.
	Persist(spans []Span) error
	// PersistFeed persists the spans that f makes of p, as Persist does. The caller must
	// keep the medium open until it returns.
	PersistFeed(p []byte, f Feed) error
	// WriteBack starts to write back what others, such as a network card, have stored in
	// [off, off+n). It is persistent after the next Persist.
	WriteBack(off, n int64) error
	// Blocks says whether a write may wait for a disk. It never changes.
	Blocks() bool
}

// ErrNoView is returned by View if the medium can't show its bytes in place.
var ErrNoView = errors.New("pmemlog: the medium can't show its bytes in place")

// AsDevice returns m itself if it is a Device, else a Device that uses only the methods of
// Medium.
func AsDevice(m Medium) Device {
	if d, ok := m.(Device); ok {
		return d
	}
	return simple{Medium: m}
}

// simple makes a Device of a Medium.
type simple struct {
	Medium
	plain
}

func (s simple) View(int64, int64, func([]byte) error) error { return ErrNoView }
func (s simple) Zero(off, n int64) error                     { return WriteZeroes(s.Medium, off, n) }

// plain has default implementations for media without these features.
type plain struct{}

func (plain) Rewrite([]byte, int64) error { return errors.ErrUnsupported }
func (plain) DropCache(int64, int64)      {}
func (plain) Reserve(int64, int64) error  { return nil }
func (plain) GiveBack(int64, int64) error { return nil }
func (plain) Written(int64, int64) int64  { return 0 }
func (plain) SyncFile() error             { return nil }
func (plain) Holds() string               { return "" }

// zeroChunk is the size of one write of zeroes, in bytes.
const zeroChunk = 1 << 20

// zeroBytes returns a chunk of zeroes, which is read-only.
var zeroBytes = sync.OnceValue(func() []byte { return make([]byte, zeroChunk) })

// WriteZeroes writes zeroes to [off, off+n) of a medium.
func WriteZeroes(m interface {
	WriteAt(p []byte, off int64) error
}, off, n int64,
) error {
	zeroes := zeroBytes()
	for ; n > 0; off, n = off+int64(len(zeroes)), n-int64(len(zeroes)) {
		zeroes = zeroes[:min(n, int64(len(zeroes)))]
		if err := m.WriteAt(zeroes, off); err != nil {
			return err
		}
	}
	return nil
}

// checkRange returns an error if [off, off+n) doesn't lie within a medium of the given
// size.
func checkRange(size, off, n int64) error {
	if off < 0 || n < 0 || n > size || off > size-n {
		return fmt.Errorf("%d bytes at byte %d of a medium of %d: %w", n, off, size, io.ErrUnexpectedEOF)
	}
	return nil
}
