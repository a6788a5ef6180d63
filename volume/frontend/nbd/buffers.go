package nbd

import (
	"math/bits"
	"sync"

	"golang.org/x/sync/semaphore"
)

// buffers are those for the data of running requests, which they limit. The garbage collector takes those that are not used for a while.
type buffers struct {
	*semaphore.Weighted
	free [32]sync.Pool // by the power of two that is their size
}

// sizeClass returns the power of two that is the size of the buffer for n bytes.
func sizeClass(n uint32) int { return bits.Len32(max(n, 4096) - 1) }

// buffer returns one for bytes that were acquired.
func (m *buffers) buffer(n uint32) *[]byte {
	if b, ok := m.free[sizeClass(n)].Get().(*[]byte); ok {
		return b
	}
	return new(make([]byte, 1<<sizeClass(n)))
}

// give takes back the buffer for n bytes.
func (m *buffers) give(b *[]byte, n uint32) {
	m.free[sizeClass(n)].Put(b)
	m.Release(int64(n))
}
