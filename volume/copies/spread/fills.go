package spread

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// maxFills is how many copies a gateway rebuilds at a time. Each has up to four objects in memory.
const maxFills = 4

// fills gives each disk one rebuild at a time. Parts with fewer intact copies go first.
type fills struct {
	rate int // bytes a second, for each disk

	mu      sync.Mutex
	waiting []*fill
	busy    map[format.ID]bool
	limits  map[format.ID]*rate.Limiter // of the disks that were ever filled
}

type fill struct {
	disk   format.ID
	intact int
	turn   chan struct{} // closed when it may begin
}

func newFills(bytesPerSecond int) *fills {
	return &fills{rate: bytesPerSecond, busy: map[format.ID]bool{}, limits: map[format.ID]*rate.Limiter{}}
}

// await waits for the turn of a rebuild. Unless it fails, the caller calls done.
func (f *fills) await(ctx context.Context, disk format.ID, intact int) (limit *rate.Limiter, done func(), err error) {
	w := &fill{disk, intact, make(chan struct{})}
	f.mu.Lock()
	if f.limits[disk] == nil {
		f.limits[disk] = rate.NewLimiter(rate.Limit(f.rate), copies.MaxObject)
	}
	limit, f.waiting = f.limits[disk], append(f.waiting, w)
	f.dispatch()
	f.mu.Unlock()
	select {
	case <-w.turn:
		return limit, func() { f.end(w) }, nil
	case <-ctx.Done():
		f.end(w)
		return nil, nil, context.Cause(ctx)
	}
}

func (f *fills) end(w *fill) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := slices.Index(f.waiting, w); i >= 0 {
		f.waiting = slices.Delete(f.waiting, i, i+1)
	} else {
		delete(f.busy, w.disk)
	}
	f.dispatch()
}

func (f *fills) dispatch() {
	slices.SortStableFunc(f.waiting, func(a, b *fill) int { return a.intact - b.intact })
	var left []*fill
	for _, w := range f.waiting {
		if f.busy[w.disk] || len(f.busy) == maxFills {
			left = append(left, w)
			continue
		}
		f.busy[w.disk] = true
		close(w.turn)
	}
	f.waiting = left
}
