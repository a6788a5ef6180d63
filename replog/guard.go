package replog

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/core"
)

// guardedFor is how long it counts that an ack quorum has not been fenced by another writer. This
// writer may have been suspended since then, and not have noticed yet that it was replaced.
const guardedFor = 50 * time.Millisecond

// guard knows when an ack quorum was last asked whether this writer is still the newest. The replicas
// are asked only while there are reads.
type guard struct {
	last   atomic.Pointer[time.Time] // when the replicas were asked; nil before the first time
	wanted atomic.Bool               // a caller of Confirm waits
	wake   wait.Signal               // wakes the goroutine that asks
	mu     sync.Mutex
	asked  chan struct{} // closed and replaced each time the replicas have been asked
}

func newGuard() *guard { return &guard{wake: wait.NewSignal(), asked: make(chan struct{})} }

// next returns a channel that is closed when the replicas have been asked the next time.
func (g *guard) next() chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.asked
}

// age returns how long ago the replicas were asked.
func (g *guard) age() time.Duration {
	last := g.last.Load()
	if last == nil {
		return guardedFor + 1
	}
	now := time.Now()
	// The monotonic clock stands still while the machine sleeps, the time of day does not.
	return max(now.Sub(*last), now.Round(0).Sub(last.Round(0)).Abs())
}

// fresh reports whether the last answers still count. It has the replicas asked again before they
// don't, so that callers who come all the time never wait.
func (g *guard) fresh() bool {
	age := g.age()
	if age > guardedFor/2 {
		g.wake.Notify()
	}
	return age <= guardedFor
}

// since reports whether the replicas were asked after a moment. That counts however long they took to answer.
func (g *guard) since(begun time.Time) bool {
	last := g.last.Load()
	return last != nil && last.After(begun)
}

// Confirm is [Writer.AwaitQuorum] for answers that the replicas give after the call. It costs an exchange with them, which concurrent calls share.
func (w *Writer) Confirm(ctx context.Context) error {
	for g, begun := w.guard, time.Now(); ; {
		asked := g.next()
		if w.ended.Err() != nil {
			return w.Err()
		}
		if g.since(begun) {
			return nil
		}
		g.wanted.Store(true)
		g.wake.Notify()
		select {
		case <-asked:
		case <-w.Done():
			return w.Err()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// keepGuard asks the replicas whenever it is woken.
func (w *Writer) keepGuard(ctx context.Context) {
	g := w.guard
	for {
		select {
		case <-g.wake:
		case <-ctx.Done():
			return
		}
		if !g.wanted.Swap(false) && g.age() <= guardedFor/2 {
			continue // it was woken while it asked
		}
		if begun := time.Now(); w.askReplicas(ctx) {
			g.last.Store(&begun)
		} else if sleep(ctx, w.opts.pause()) != nil {
			return
		}
		g.mu.Lock()
		close(g.asked)
		g.asked = make(chan struct{})
		g.mu.Unlock()
	}
}

// askedReplica is a replica that was asked in one of its sessions.
type askedReplica struct {
	conn    rdmaio.Session // nil without a session
	session uint64
	obeys   bool // it has answered, so no other writer had fenced it
}

// askReplicas asks all replicas at once, and reports whether an ack quorum still obeys this writer.
func (w *Writer) askReplicas(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, w.opts.DialTimeout)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	w.mu.Lock()
	asked := make([]askedReplica, len(w.peers))
	var changed <-chan struct{} = w.changed
	for i, p := range w.peers {
		asked[i] = askedReplica{conn: p.conn, session: p.session}
	}
	w.mu.Unlock()
	answers, left := make(chan int, len(asked)), 0
	for i, r := range asked {
		if r.conn == nil {
			continue
		}
		left++
		running.Go(func() {
			if _, err := r.conn.Info(ctx); err != nil { // such as that another writer has ended the session
				i = -1
			}
			answers <- i
		})
	}
	for left > 0 {
		select {
		case i := <-answers:
			if left--; i >= 0 {
				asked[i].obeys = true
			}
		case <-changed:
		}
		var obeyed, joined bool
		if obeyed, joined, changed = w.countObeying(asked); obeyed || joined {
			return obeyed // a replica with a new session has to be asked, too
		}
	}
	return false
}

// countObeying reports whether the replicas that obey are an ack quorum, and whether there is a session in which none was asked. The
// channel is closed at the next change of a session.
func (w *Writer) countObeying(asked []askedReplica) (obeyed, joined bool, changed <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := func(i int) bool { return i < len(asked) && w.peers[i].session == asked[i].session }
	for i, p := range w.peers {
		joined = joined || p.conn != nil && (!same(i) || asked[i].conn == nil) // a session has its number before it has a connection
	}
	obeyed = w.core.Phase() == core.Open && w.core.Guarded(func(i int) bool { return same(i) && asked[i].obeys })
	return obeyed, joined, w.changed
}
