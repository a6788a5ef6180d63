package nvmetarget

import (
	"slices"
	"sync"
)

// discoveries limits the discovery controllers. They need no key, and may stay, so they could otherwise take all of the
// listener's connections from the hosts that have volumes. A short life would not do: `nvme connect-all` keeps its
// controller while it connects all of its volumes.
type discoveries struct {
	mu     sync.Mutex
	queues []*queue // the oldest first
}

// add counts an admin queue until remove is called. Above the limit, it ends the oldest one.
func (d *discoveries) add(q *queue, limit int) (remove func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.queues) >= limit {
		oldest := d.queues[0]
		d.queues = slices.Delete(d.queues, 0, 1)
		oldest.warn("too many discovery controllers are open, so the oldest one ends", "limit", limit)
		_ = oldest.conn.Close()
	}
	d.queues = append(d.queues, q)
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.queues = slices.DeleteFunc(d.queues, func(o *queue) bool { return o == q })
	}
}
