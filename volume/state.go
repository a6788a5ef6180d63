package volume

import (
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
)

// state is the mutable state that requests and background jobs share: the layout, and its lock.
type state struct {
	life    lifetime
	id      format.ID
	term    format.Term
	version uint32 // the format of new objects; constant once the volume is open
	size    atomic.Uint64

	mu       sync.Mutex // guards the fields below; never held during I/O
	layout   *layout.Layout
	closed   bool          // the volume accepts no more writes
	progress chan struct{} // closed and replaced by broadcast
}

func newState(life lifetime, o *Options) state {
	return state{life: life, id: o.ID, term: o.Term, progress: make(chan struct{})}
}
