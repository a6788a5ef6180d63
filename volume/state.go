package volume

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/needs"
)

// state is the mutable state that requests and background jobs share: the layout, and its lock.
type state struct {
	life   lifetime
	id     format.ID
	term   format.Term
	size   atomic.Uint64
	stages *stages

	mu       sync.Mutex // guards the fields below; never held during I/O
	layout   *layout.Layout
	closed   bool          // the volume accepts no more writes
	progress chan struct{} // closed and replaced by broadcast
}

func newState(life lifetime, o *Options) state {
	return state{life: life, id: o.ID, term: o.Term, progress: make(chan struct{})}
}

// await returns when f is true. It calls f with state.mu held, and again after each broadcast.
func (st *state) await(ctx context.Context, f func() bool) error {
	for {
		st.mu.Lock()
		done, freed := f(), st.progress
		st.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-st.life.ctx.Done():
			return st.life.err()
		}
	}
}

// broadcast wakes await, and the writes that wait for space. Each committed head is followed by a
// broadcast.
func (st *state) broadcast() {
	st.mu.Lock()
	defer st.mu.Unlock()
	close(st.progress)
	st.progress = make(chan struct{})
}

// top returns the newest committed checkpoint.
func (st *state) top() *format.Checkpoint {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.layout.Top()
}

// lastSegment returns the last segment of the newest committed head.
func (st *state) lastSegment() uint64 {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.layout.Head().LastSegment
}

func (st *state) isClosed() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.closed
}

// moved reports whether a piece of the log has been stored or overwritten since it was located.
func (st *state) moved(p *layout.Piece) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.layout.Moved(p)
}

// objectOf returns the object that has a reference's block.
func (st *state) objectOf(r *request, ref format.Ref) (layout.Object, error) {
	var o layout.Object
	if ref == format.Damaged {
		return o, ErrDamaged
	}
	found, old := false, false
	if r.tree != nil {
		o, found = layout.Find(r.tree, ref)
	} else {
		st.mu.Lock()
		o, found = st.layout.Find(ref)
		top := st.layout.Top()
		st.mu.Unlock()
		old = top != r.top
		if old && isPlain(r.top, ref) && !isPlain(top, ref) { // the request would not decrypt the new object
			return o, errMoved
		}
		if old && r.top.Shares { // a flatten has masked the block if it was overwritten since
			if was, ok := layout.Find(r.top, ref); ok && was.Volume != o.Volume {
				return o, errMoved
			}
		}
	}
	switch {
	case found:
		return o, nil
	case old:
		return o, errMoved
	}
	return o, fmt.Errorf("%w: no object has block %v", ErrDamaged, ref)
}

// isOld reports whether a checkpoint was committed since the blocks of a request were located.
func (st *state) isOld(r *request) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return r.tree == nil && st.layout.Top() != r.top
}

// findSnapshot returns the first snapshot for which f is true.
func (st *state) findSnapshot(f func(*format.Snapshot) bool) (format.Snapshot, error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, s := range st.layout.Snapshots() {
		if f(&s) {
			return s, nil
		}
	}
	return format.Snapshot{}, ErrNoSnapshot
}

// neededObjects returns the objects that the newest head and the later records need.
func (st *state) neededObjects() *needs.Set {
	set, _, _ := st.needed()
	return set
}

// needed is neededObjects with the head and its checkpoint.
func (st *state) needed() (*needs.Set, format.Head, *format.Checkpoint) {
	staged, keeps := st.stages.needed() // first: a stage goes after the head that names its segment
	st.mu.Lock()
	defer st.mu.Unlock()
	head, top := st.layout.Head(), st.layout.Top()
	set := needs.OfHead(st.id, st.term, &head, top, st.layout.Named()).WithStages(staged, keeps)
	set.MendStage = st.stages.mend
	return set, head, top
}

// checkpointDue reports whether the next checkpoint is waiting for the checkpoint in progress.
func (st *state) checkpointDue() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.layout.Due()
}

func (st *state) canDelayCheckpoint() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.layout.CanDelayMerge()
}
