package pace

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Guests passes the latencies of a volume's requests to the governors of its rebuilds. The zero value is ready.
type Guests struct {
	listening atomic.Int32
	asked     atomic.Bool // a guest has sent a request since AreActive was called

	mu        sync.Mutex
	active    time.Time         // when AreActive last found that
	governors map[any]*Governor // of the disks that were ever filled
}

// NoteRequest says that a guest has sent a request.
func (g *Guests) NoteRequest() {
	if !g.asked.Load() {
		g.asked.Store(true)
	}
}

// AreActive reports whether a guest has sent a request lately. g may be nil.
func (g *Guests) AreActive() bool {
	const lately = 10 * time.Second // each copy's disk has been told by then
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.asked.Swap(false) {
		g.active = time.Now()
	}
	return time.Since(g.active) < lately
}

// Observe takes the latency of a request. Without a rebuild, it only reads a counter.
func (g *Guests) Observe(took time.Duration) {
	if g.listening.Load() == 0 || !g.mu.TryLock() { // a sample is enough
		return
	}
	defer g.mu.Unlock()
	for _, governor := range g.governors {
		if governor.running > 0 {
			governor.Observe(g, took, true)
		}
	}
}

// Govern returns a context whose transfers have the governor of a disk, which follows the guests until stop is called.
// ceiling is its highest rate, in bytes a second.
func (g *Guests) Govern(ctx context.Context, disk any, ceiling int) (_ context.Context, stop func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.governors == nil {
		g.governors = map[any]*Governor{}
	}
	if g.governors[disk] == nil {
		g.governors[disk] = newGovernor(ceiling)
	}
	governor := g.governors[disk]
	governor.running++
	g.listening.Add(1)
	return context.WithValue(ctx, governorKey{}, governor), func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		governor.running--
		g.listening.Add(-1)
	}
}
