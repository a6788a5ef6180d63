package readcache

import (
	"bytes"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
)

// The sizes of a cache, in bytes.
const (
	MinSize     = 64 << 20
	DefaultSize = 4 << 30
	MaxSize     = 1 << 40
)

const (
	// A read waits for the disk for patience, and twice as long again for each MiB. If the store takes longer, it waits as long as the store would, up to
	// maxPatience. After a timeout, no read waits for lateFactor times as long.
	patience    = 2 * time.Millisecond
	maxPatience = 50 * time.Millisecond
	lateFactor  = 20

	// A process writes keepRate bytes a second after a burst of keepBurst, so that the cache leaves the disk to its other users.
	keepRate  = 32 << 20
	keepBurst = 512 << 20
	maxQueued = 8 << 20 // bytes that wait to be written
	maxPiece  = 64 * block

	hangTime = time.Second // Open and Close wait this long for the disk
)

// Options configure a cache.
type Options struct {
	Dir    string // it is created if its parent exists
	Size   int64  // from MinSize to MaxSize; an existing file of another size is emptied
	Logger *slog.Logger
}

// Run is consecutive blocks of one segment, in an object.
type Run struct {
	Name format.Name
	Ref  format.Ref // of the first block
	P    []byte
}

func (r *Run) skip(blocks int) { r.Ref, r.P = r.Ref.Plus(uint64(blocks)), r.P[blocks*block:] }

// Cache is a process's access to the file. Make it with Open.
type Cache struct {
	table atomic.Pointer[table] // nil while the file can't be used

	patience          time.Duration
	readNow, readLate readFunc
	storeTime         atomic.Int64              // a moving average of NoteMiss, in nanoseconds
	overdue           atomic.Int64              // reads that were left behind, and have not ended
	lateUntil         atomic.Pointer[time.Time] // no read waits before this time

	claimTime  time.Duration
	claimsFrom atomic.Pointer[time.Time] // no miss is claimed or awaited before this time

	limit  *rate.Limiter
	wakeup wait.Signal // the queue has runs
	stop   func()
	closed chan struct{}
	ended  chan struct{} // closed when the writer has ended

	mu     sync.Mutex // guards the fields below; never held during I/O
	queue  []Run
	queued int      // bytes of the queue, and of the runs that are being written
	after  []func() // see afterQueue
	err    error    // see Err
}

// Source is an object store whose remote objects are worth caching.
type Source interface {
	// ReadCache returns the cache.
	ReadCache() *Cache
	// IsRemote reports whether the store reads a volume's objects from another host.
	IsRemote(volume format.ID) bool
}

// Open returns a cache, which the caller closes. If the folder can't be used, the cache is empty until the folder can be used.
func Open(o Options) *Cache {
	c := newCache()
	c.start(&writer{Options: o, cache: c, space: (*file).space, retry: retryAfter})
	return c
}

func newCache() *Cache {
	c := &Cache{
		patience: patience, claimTime: claimTime, readNow: (*file).readNow, readLate: (*file).read, limit: rate.NewLimiter(keepRate, keepBurst),
		wakeup: wait.NewSignal(), closed: make(chan struct{}), ended: make(chan struct{}),
	}
	c.stop = sync.OnceFunc(func() { close(c.closed) })
	return c
}

func (c *Cache) start(w *writer) {
	opened := make(chan struct{})
	go func() {
		defer close(c.ended)
		w.run(func() { close(opened) })
	}()
	awaitDisk(opened)
}

func awaitDisk(done <-chan struct{}) {
	select {
	case <-done:
	case <-time.After(hangTime):
	}
}

// Close writes the queued blocks, and closes the file. It does not wait for a disk that hangs.
func (c *Cache) Close() {
	c.stop()
	awaitDisk(c.ended)
}

// Err returns why the cache takes no blocks at present, or nil.
func (c *Cache) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Read fills the first blocks of each run as far as the cache has them, and removes these blocks from the run. The remaining blocks may have any content. Without
// wait, Read uses only the page cache, and ends at the first run that it can't complete.
func (c *Cache) Read(runs []Run, wait bool) {
	t := c.table.Load()
	if t == nil {
		return
	}
	var cold []*Run
	for i := range runs {
		r := &runs[i]
		if len(r.P) == 0 {
			continue
		}
		found, err := t.find(r, c.readNow)
		if r.skip(found); !wait && len(r.P) > 0 {
			return
		}
		if errors.Is(err, errCold) {
			cold = append(cold, r)
		}
	}
	if len(cold) > 0 && c.overdue.Load() == 0 && hasPassed(c.lateUntil.Load()) {
		c.readCold(t, cold)
	}
}

// readCold reads in another goroutine, because a read from a disk can't be interrupted.
func (c *Cache) readCold(t *table, cold []*Run) {
	own, size := make([]Run, len(cold)), 0
	for i, r := range cold {
		own[i], size = Run{r.Name, r.Ref, make([]byte, len(r.P))}, size+len(r.P)
	}
	done, left := make(chan struct{}), make(chan struct{})
	go func() {
		for i := range own {
			found, _ := t.find(&own[i], c.readLate) // an error is a miss
			own[i].P = own[i].P[:found*block]
		}
		select {
		case done <- struct{}{}:
		case <-left:
			c.overdue.Add(-1)
		}
	}()
	limit := c.patienceFor(size)
	late := time.NewTimer(limit)
	defer late.Stop()
	select {
	case <-done:
		for i, r := range cold {
			r.skip(copy(r.P, own[i].P) / block)
		}
	case <-late.C:
		c.overdue.Add(1)
		c.lateUntil.Store(new(time.Now().Add(lateFactor * limit)))
		close(left)
	}
}

func (c *Cache) patienceFor(size int) time.Duration {
	return max(c.patience+c.patience*time.Duration(size>>19), time.Duration(c.storeTime.Load()))
}

// NoteMiss records how long the store has taken for blocks that the cache lacked.
func (c *Cache) NoteMiss(took time.Duration) {
	const weight = 16
	before := c.storeTime.Load()
	c.storeTime.Store(before + (int64(min(took, maxPatience))-before)/weight) // another read's share may get lost
}

// Keep adds a run to the cache soon, unless too many blocks are waiting for that. It copies the bytes.
func (c *Cache) Keep(r Run) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(r.P) > 0 {
		n := min(len(r.P), maxPiece)
		if c.queued+n > maxQueued || !c.limit.AllowN(time.Now(), n) {
			break
		}
		c.queue, c.queued = append(c.queue, Run{r.Name, r.Ref, bytes.Clone(r.P[:n])}), c.queued+n
		r.skip(n / block)
	}
	c.wakeup.Notify()
}

// drain calls write with the queued runs, and records its error.
func (c *Cache) drain(write func([]Run) error) {
	c.mu.Lock()
	runs, size, after := c.queue, c.queued, c.after
	c.queue, c.after = nil, nil
	c.mu.Unlock()
	err := write(runs)
	for _, f := range after {
		f()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queued, c.err = c.queued-size, err
}
