package aio

import (
	"runtime"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Unit is the alignment that O_DIRECT needs, in bytes. Disks with smaller blocks take it, too.
const Unit = 4096

const hugePage = 2 << 20

// IsAligned reports whether a buffer and its offset in a file suit O_DIRECT.
func IsAligned(p []byte, off int64) bool {
	return len(p) > 0 && (uint64(off)|uint64(len(p))|uint64(address(p)))%Unit == 0
}

// Aligned returns n bytes of Go's heap that begin at a multiple of Unit.
func Aligned(n int) []byte {
	if b := make([]byte, n); address(b)%Unit == 0 { // as Go's allocator places most multiples of Unit
		return b
	}
	return alignedIn(make([]byte, n+Unit), Unit, n)
}

func address(b []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(b))) }

func alignedIn(b []byte, unit uintptr, n int) []byte { return b[-address(b)%unit:][:n:n] }

// Pool has large aligned buffers of one size, in huge pages if the kernel grants them. A disk then
// gets a request in one piece instead of one for each 4 KiB. Go's garbage collector unmaps the
// buffers that stay unused, but does not count them.
type Pool struct {
	Size int // of each buffer, in bytes; it must not change
	free sync.Pool
}

// Buffer is a buffer of a Pool.
type Buffer struct {
	// Bytes has any content. It is valid only while the Buffer is reachable, which a later Put ensures.
	Bytes   []byte
	mapping *mapping
}

// mapping is memory outside of Go's heap, so that the advice ends with it.
type mapping struct{ bytes []byte }

// Get returns a buffer.
func (p *Pool) Get() *Buffer {
	if b, ok := p.free.Get().(*Buffer); ok {
		return b
	}
	if p.Size < hugePage/16 { // a few of them would not fill a huge page
		return &Buffer{Bytes: Aligned(p.Size)}
	}
	stride := (p.Size + Unit - 1) / Unit * Unit
	length := max(stride, hugePage)
	all, err := unix.Mmap(-1, 0, length+hugePage, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return &Buffer{Bytes: Aligned(p.Size)}
	}
	m := &mapping{alignedIn(all, hugePage, length)}
	runtime.AddCleanup(m, func(all []byte) { _ = unix.Munmap(all) }, all) // it fails only for what is not mapped
	_ = unix.Madvise(m.bytes, unix.MADV_HUGEPAGE)                         // small pages work, too
	for at := stride; at+stride <= length; at += stride {
		p.Put(&Buffer{m.bytes[at:][:p.Size:p.Size], m})
	}
	return &Buffer{m.bytes[:p.Size:p.Size], m}
}

// Put takes a buffer back. No operation may be using it.
func (p *Pool) Put(b *Buffer) { p.free.Put(b) }
