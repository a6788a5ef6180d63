package volume

import (
	"context"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/objects"
)

// A client that reads in sequence would wait for the store at each request. So the gateway reads ahead, in windows. A window keeps blocks with their
// references, and a read takes only those to which the map leads it, too. References never change their meaning, so no write has to know of windows.

const (
	segmentWindows = 8   // a segment has so many windows: 1 MiB each
	streamWindows  = 8   // that are read ahead of one sequence, at most
	cachedWindows  = 128 // a longer sequence is read past the system's cache

	leastStreamed = 128 << 10       // bytes of the shortest run that is
	windowTime    = 5 * time.Second // after which a window is given up: it may wait for blocks that no read needs
	aheadPause    = time.Minute     // for which nothing is read ahead then
)

// window is a part of the disk that is read ahead.
type window struct {
	past          *Snapshot // nil for the disk
	place, blocks uint64
	begun         time.Time
	filled        chan struct{} // closed when runs is set
	runs          []run         // in their order; none if the store has failed
	buf           *[]byte
	unread        atomic.Int64 // bytes of the runs
}

func (w *window) isFilled() bool {
	select {
	case <-w.filled:
		return true
	default:
		return false
	}
}

// prefetcher reads ahead of sequential readers. Each window is filled by its own goroutine.
type prefetcher struct {
	life         lifetime
	state        *state
	load         windowLoader
	onNoDirectIO func(error)

	windowBlocks uint64
	maxWindows   int
	timeout      time.Duration // for filling a window

	sequences  sequences
	buffers    sync.Pool
	hasWindows atomic.Bool

	mu      sync.RWMutex // guards the fields below; read-locked while a window's bytes are copied
	windows []*window
	failed  time.Time // when a window last timed out
}

// windowLoader fills p with the blocks from place on, and returns the runs that came from the store.
type windowLoader func(r *request, p []byte, place uint64) ([]run, error)

func newPrefetcher(life lifetime, o *Options, l limits, st *state, load windowLoader, onNoDirectIO func(error)) prefetcher {
	return prefetcher{
		life: life, state: st, load: load, onNoDirectIO: onNoDirectIO,
		windowBlocks: uint64(max(1, o.SegmentBlocks/segmentWindows)), maxWindows: l.windows,
		timeout: min(windowTime, o.AbsentAfter/2), // only a client's read may declare an object lost
	}
}

// noteRead notes a read of a disk with the given size, and begins to fill the windows that its sequence will need.
func (a *prefetcher) noteRead(r *request, off, n, size uint64) {
	width := a.windowBlocks * block
	from, to, length := a.sequences.note(r.past, off, n, width, uint64(a.maxWindows))
	for ; from < to && from < size; from += width {
		w := &window{past: r.past, place: from / block, blocks: min(width, size-from) / block, begun: time.Now(), filled: make(chan struct{})}
		if !a.addWindow(w) {
			return
		}
		a.startWindow(w, length >= cachedWindows*width)
	}
}

// addWindow takes a window, unless others have all the memory, or the store is too slow for it.
func (a *prefetcher) addWindow(w *window) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.dropWindows(func(old *window) bool { return old.unread.Load() <= 0 })
	if len(a.windows) >= a.maxWindows {
		a.dropWindows(func(old *window) bool { return !a.sequences.comesTo(old) })
	}
	if len(a.windows) >= a.maxWindows || !a.failed.IsZero() && time.Since(a.failed) < aheadPause {
		return false
	}
	a.windows = append(a.windows, w)
	a.hasWindows.Store(true)
	return true
}

// dropWindows forgets some of the windows that are filled. The lock is held.
func (a *prefetcher) dropWindows(which func(*window) bool) {
	a.windows = slices.DeleteFunc(a.windows, func(w *window) bool {
		drop := w.isFilled() && which(w)
		if drop && w.buf != nil {
			a.buffers.Put(w.buf)
		}
		return drop
	})
	a.hasWindows.Store(len(a.windows) > 0)
}

// dropUnwanted drops the filled windows that no sequence is going to read.
func (a *prefetcher) dropUnwanted() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.dropWindows(func(w *window) bool { return !a.sequences.comesTo(w) })
}

// memory returns the size of all windows in bytes.
func (a *prefetcher) memory() uint64 {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return uint64(len(a.windows)) * a.windowBlocks * block
}

// startWindow fills a window in the background.
func (a *prefetcher) startWindow(w *window, stream bool) {
	a.state.mu.Lock()
	defer a.state.mu.Unlock()
	if a.state.closed { // Close waits for what has begun before
		close(w.filled)
		return
	}
	if w.past != nil { // it may be closed meanwhile, and deleted
		a.state.layout.BeginReading(w.past.info.ID)
	}
	a.life.running.Go(func() {
		defer close(w.filled)
		if w.past != nil {
			defer w.past.unpin()
		}
		a.fillWindow(w, stream)
	})
}

func (a *prefetcher) fillWindow(w *window, stream bool) {
	ctx, cancel := context.WithTimeout(a.life.ctx, a.timeout)
	defer cancel()
	if stream {
		ctx = objects.InStream(ctx, a.onNoDirectIO)
	}
	if w.buf, _ = a.buffers.Get().(*[]byte); w.buf == nil {
		w.buf = new(make([]byte, a.windowBlocks*block)) // what is this large begins at a page
	}
	r := &request{Context: ctx, past: w.past, stream: stream}
	runs, err := a.load(r, (*w.buf)[:w.blocks*block], w.place)
	if err != nil {
		if ctx.Err() != nil {
			a.mu.Lock()
			a.failed = time.Now()
			a.mu.Unlock()
		}
		return // the client's read finds out why
	}
	for _, c := range runs {
		w.unread.Add(int64(len(c.p)))
	}
	w.runs = runs
}

// take fills runs from windows, and returns what is left of them.
func (a *prefetcher) take(r *request, runs []run) ([]run, error) {
	if !a.hasWindows.Load() {
		return runs, nil
	}
	left := runs[:0]
	for _, c := range runs {
		for len(c.p) > 0 {
			n, err := a.takeWindow(r, c)
			if err != nil {
				return nil, err
			}
			if n == 0 {
				left = append(left, c)
				break
			}
			c = run{c.p[n*block:], c.place + n, c.ref.Plus(n)}
		}
	}
	return left, nil
}

// takeWindow fills the first blocks of a run from a window, and returns how many. It waits for one that is being filled.
func (a *prefetcher) takeWindow(r *request, c run) (uint64, error) {
	n, filling := a.copyTo(c)
	if filling == nil || time.Since(filling.begun) > windowTime {
		return n, nil
	}
	if r.now {
		return 0, errWait
	}
	defer r.measure(stored, time.Now())
	late := time.NewTimer(windowTime - time.Since(filling.begun))
	defer late.Stop()
	select {
	case <-filling.filled:
	case <-late.C:
	case <-r.Done():
		return 0, context.Cause(r)
	}
	n, _ = a.copyTo(c)
	return n, nil
}

// copyTo fills the first blocks of a run, and returns how many. If no window has them, it returns one that may get them, or nil.
func (a *prefetcher) copyTo(c run) (blocks uint64, filling *window) {
	a.mu.RLock()
	defer a.mu.RUnlock()
	for _, w := range a.windows {
		if c.place < w.place || c.place >= w.place+w.blocks {
			continue
		}
		if !w.isFilled() {
			filling = w
			continue
		}
		i := sort.Search(len(w.runs), func(i int) bool { return w.runs[i].end() > c.place })
		if i == len(w.runs) || w.runs[i].place > c.place {
			continue
		}
		if has, skip := &w.runs[i], c.place-w.runs[i].place; has.ref.Plus(skip) == c.ref {
			n := copy(c.p, has.p[skip*block:])
			w.unread.Add(-int64(n))
			return uint64(n / block), nil
		}
	}
	return 0, filling
}
