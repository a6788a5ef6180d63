package direct

import (
	"sync"
	"time"
)

// recentTime is after how long a file forgets its reads.
const recentTime = time.Minute

// recent has a bit for each block of a file at which a read has begun: 256 bytes for a segment.
type recent struct {
	mu    sync.Mutex
	since time.Time
	bits  []uint64
}

// note records a read in a file with so many blocks, and reports whether it repeats another.
func (r *recent) note(block, blocks int64) (repeated bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bits == nil || time.Since(r.since) >= recentTime {
		r.since, r.bits = time.Now(), make([]uint64, blocks/64+1)
	}
	word, bit := &r.bits[block/64], uint64(1)<<(block%64)
	repeated = *word&bit != 0
	*word |= bit
	return repeated
}
