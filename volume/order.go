package volume

import (
	"context"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// appendOrder serializes appends to the log, so that the layout learns of changes in LSN order. It
// also has the range locks of read-modify-write cycles.
type appendOrder struct {
	life lifetime

	mu     sync.Mutex // guards the fields below; locked before state.mu
	locked []*lockedRange
	last   Ticket // of the newest change; nil before the first

	pause       *pause      // nil unless writes wait for a snapshot
	endedPauses []format.ID // the newest last

	draining chan struct{} // nil unless writes wait for a handover; closed if that is given up
	ended    bool          // the log is being handed over, and takes no more changes
}

// lockedRange is a range of blocks that is locked for one read-modify-write cycle.
type lockedRange struct {
	first, end uint64
	released   chan struct{}
}

// lockOn returns a lock that overlaps the range, or nil. The caller holds o.mu.
func (o *appendOrder) lockOn(first, end uint64) *lockedRange {
	for _, l := range o.locked {
		if first < l.end && l.first < end {
			return l
		}
	}
	return nil
}

func (o *appendOrder) lock(r *request, first, end uint64) (*lockedRange, error) {
	for {
		o.mu.Lock()
		other := o.lockOn(first, end)
		if other == nil {
			l := &lockedRange{first, end, make(chan struct{})}
			o.locked = append(o.locked, l)
			o.mu.Unlock()
			return l, nil
		}
		o.mu.Unlock()
		begun := time.Now()
		select {
		case <-other.released:
		case <-r.Done():
			return nil, context.Cause(r)
		case <-o.life.ctx.Done():
			return nil, o.life.err()
		}
		r.measure(waited, begun)
	}
}

func (o *appendOrder) unlock(l *lockedRange) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range o.locked {
		if o.locked[i] == l {
			o.locked = append(o.locked[:i], o.locked[i+1:]...)
			break
		}
	}
	close(l.released)
}
