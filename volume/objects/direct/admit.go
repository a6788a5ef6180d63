package direct

import (
	"sync"
	"time"
)

// # Which blocks enter the page cache
//
// A short read that misses the page cache takes a waiting thread and a new page: three times the CPU time of a direct
// read. That pays only if the block is read again while it is cached, and on a host whose guests read more than its
// cache holds, most blocks are not. So a repeated read goes through the cache only if its disk has *credit*, which
// three things earn:
//
//   - time, so that each repeated read of a quiet guest is admitted
//   - repeated reads that miss, so that a busy guest's demand is tried at a small part of its cost
//   - repeated reads that hit, so that blocks which stay in the cache bring in more
//
// If the blocks in demand fit into the cache, the hits grow, and soon each miss is admitted. If they don't, one miss in
// 32 is.

// The prices and earnings, in credit.
const (
	admissionPrice = 32
	missEarns      = 1
	hitEarns       = admissionPrice / 2
	secondEarns    = 16 * admissionPrice
	maxCredit      = 64 * admissionPrice
)

// admission is a disk's credit. The zero value has the maximum.
type admission struct {
	mu     sync.Mutex
	spent  int64 // maxCredit less the credit
	earned time.Time
}

func (a *admission) noteHit() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.spent = max(0, a.spent-hitEarns)
}

// admits reports whether a repeated read that misses may go through the page cache.
func (a *admission) admits() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.spent = max(0, a.spent-missEarns)
	if passed := time.Since(a.earned); passed >= time.Second {
		a.spent, a.earned = max(0, a.spent-int64(passed/time.Second)*secondEarns), time.Now()
	}
	if a.spent+admissionPrice > maxCredit {
		return false
	}
	a.spent += admissionPrice
	return true
}
