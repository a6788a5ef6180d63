package direct

import (
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// probeEvery is how many short reads of a file share a probe, which would take a tenth of each read's CPU time.
const probeEvery = 8

// SeemsUncached is IsUncached, but may answer for a short range with what an earlier probe has found. A wrong
// answer costs one read from the disk, or one page of the cache.
func (f *File) SeemsUncached(off int64, n int) bool {
	if n > MaxQueued {
		return f.IsUncached(off, n)
	}
	if f.shortReads.Add(1)%probeEvery == 1 {
		f.wasUncached.Store(f.IsUncached(off, n))
	}
	return f.wasUncached.Load()
}

// NoteCachedRead says that the object is being read through the page cache, which outdates the last probe.
func (f *File) NoteCachedRead() { f.shortReads.Store(0) }

// IsUncached reports whether the file has a range, and the page cache lacks a part of it. It is always false for
// a file that this user may not write, and arbitrary after Close. A read with RWF_NOWAIT can't tell, because it
// starts to fill the cache.
func (f *File) IsUncached(off int64, n int) bool {
	if !f.has(off, n) {
		return false
	}
	var states [256]byte
	page := os.Getpagesize()
	for from := int(off) / page * page; from < int(off)+n; from += len(states) * page {
		length := min(int(off)+n-from, len(states)*page)
		// It only looks into memory, so Go's scheduler is not told.
		_, _, errno := unix.RawSyscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(unsafe.SliceData(f.mapping)))+uintptr(from), uintptr(length), uintptr(unsafe.Pointer(&states)))
		if errno != 0 || slices.ContainsFunc(states[:(length+page-1)/page], func(state byte) bool { return state&1 == 0 }) {
			return true
		}
	}
	return false
}
