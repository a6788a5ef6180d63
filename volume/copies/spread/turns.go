package spread

import (
	"context"
	"time"

	"github.com/gravenio/graven/volume/objects/gather"
	"github.com/gravenio/graven/volume/objects/pace"
)

// Turn is a [pace.Ask] for the disks of all parts. Each part has had a share of the work.
func (s *Store) Turn(ctx context.Context, took time.Duration) (pause time.Duration) {
	all := s.own.all()
	for _, p := range all {
		pause = max(pause, p.Turn(ctx, took/time.Duration(len(all))))
	}
	return pause
}

// Timed is a store whose reads are background work. Its user pauses between its own requests: a pause in a read of the
// store would time the read-ahead out.
type Timed struct {
	*Store
	worker pace.Worker
}

// Get implements [objects.Store].
func (t *Timed) Get(ctx context.Context, name string, off int64, p []byte) error {
	defer t.worker.Begin()()
	return t.Store.Get(ctx, name, off, p)
}

// Gather implements [gather.Store].
func (t *Timed) Gather(ctx context.Context, ranges []*gather.Part) {
	defer t.worker.Begin()()
	t.Store.Gather(ctx, ranges)
}

// AwaitTurn returns when the store may be read again.
func (t *Timed) AwaitTurn(ctx context.Context) error { return t.worker.Await(ctx, t.Turn) }
