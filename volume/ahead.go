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

// ahead is what a volume reads ahead.
type ahead struct {
	sequences sequences
	buffers   sync.Pool
	some      atomic.Bool // there are windows

	mu      sync.RWMutex // held for reading while a window's bytes are copied
	windows []*window
	failed  time.Time // when a window was last given up
}

// windowBlocks is the size of a window.
func (v *Volume) windowBlocks() uint64 { return uint64(max(1, v.opts.SegmentBlocks/segmentWindows)) }

// readAhead notes a read of a disk with the given size, and begins to fill the windows that its sequence will need.
func (v *Volume) readAhead(r *request, off, n, size uint64) {
	width := v.windowBlocks() * block
	from, to, length := v.ahead.sequences.note(r.past, off, n, width, uint64(v.limits.windows))
	for ; from < to && from < size; from += width {
		w := &window{past: r.past, place: from / block, blocks: min(width, size-from) / block, begun: time.Now(), filled: make(chan struct{})}
		if !v.addWindow(w) {
			return
		}
		v.startWindow(w, length >= cachedWindows*width)
	}
}

// addWindow takes a window, unless others have all the memory, or the store is too slow for it.
func (v *Volume) addWindow(w *window) bool {
	a := &v.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	v.dropWindows(func(old *window) bool { return old.unread.Load() <= 0 })
	if len(a.windows) >= v.limits.windows {
		v.dropWindows(func(old *window) bool { return !a.sequences.comesTo(old) })
	}
	if len(a.windows) >= v.limits.windows || !a.failed.IsZero() && time.Since(a.failed) < aheadPause {
		return false
	}
	a.windows = append(a.windows, w)
	a.some.Store(true)
	return true
}

// dropWindows forgets some of the windows that are filled. The lock is held.
func (v *Volume) dropWindows(which func(*window) bool) {
	a := &v.ahead
	a.windows = slices.DeleteFunc(a.windows, func(w *window) bool {
		drop := w.isFilled() && which(w)
		if drop && w.buf != nil {
			v.ahead.buffers.Put(w.buf)
		}
		return drop
	})
	a.some.Store(len(a.windows) > 0)
}

// startWindow fills a window in the background.
func (v *Volume) startWindow(w *window, stream bool) {
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	if v.state.closed { // Close waits for what has begun before
		close(w.filled)
		return
	}
	if w.past != nil { // it may be closed meanwhile, and deleted
		v.state.layout.BeginReading(w.past.info.ID)
	}
	v.life.running.Go(func() {
		defer close(w.filled)
		if w.past != nil {
			defer v.endReading(w.past.info.ID)
		}
		v.fillWindow(w, stream)
	})
}

func (v *Volume) fillWindow(w *window, stream bool) {
	ctx, cancel := context.WithTimeout(v.life.ctx, min(windowTime, v.opts.AbsentAfter/2)) // only a client's read finds that an object is lost
	defer cancel()
	if stream {
		ctx = objects.InStream(ctx, v.store.logNoDirectIO)
	}
	if w.buf, _ = v.ahead.buffers.Get().(*[]byte); w.buf == nil {
		w.buf = new(make([]byte, v.windowBlocks()*block)) // what is this large begins at a page
	}
	r := &request{Context: ctx, past: w.past, stream: stream}
	runs, err := v.locate(r, nil, (*w.buf)[:w.blocks*block], w.place)
	if err == nil {
		err = v.readRuns(r, runs)
	}
	if err != nil {
		if ctx.Err() != nil {
			v.ahead.mu.Lock()
			v.ahead.failed = time.Now()
			v.ahead.mu.Unlock()
		}
		return // the client's read finds out why
	}
	for _, c := range runs {
		w.unread.Add(int64(len(c.p)))
	}
	w.runs = runs
}

func (s *storeClient) logNoDirectIO(err error) {
	s.noDirectIO.Do(func() {
		s.logger.Info("the store's file system refuses direct I/O in blocks of 4 KiB; long sequential transfers use the page cache, and are slower", "err", err)
	})
}

// takeAhead fills runs from windows, and returns what is left of them.
func (v *Volume) takeAhead(r *request, runs []run) ([]run, error) {
	if !v.ahead.some.Load() {
		return runs, nil
	}
	left := runs[:0]
	for _, c := range runs {
		for len(c.p) > 0 {
			n, err := v.takeWindow(r, c)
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
func (v *Volume) takeWindow(r *request, c run) (uint64, error) {
	n, filling := v.ahead.copyTo(c)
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
	n, _ = v.ahead.copyTo(c)
	return n, nil
}

// copyTo fills the first blocks of a run, and returns how many. If no window has them, it returns one that may get them, or nil.
func (a *ahead) copyTo(c run) (blocks uint64, filling *window) {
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
