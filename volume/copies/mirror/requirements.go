package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
)

var errOpening = errors.New("the volume is being opened, so it is not known which objects it needs")

// requirements knows which objects the volume needs.
type requirements struct {
	*common
	reader   *reader
	registry *registry

	source atomic.Pointer[needs.Source] // of a volume with a gateway

	mu     sync.Mutex // held while the maps of a deleted volume are read
	clones []format.ID
	found  *needs.Set // what these clones need
	until  time.Time  // when the maps have to be read again, because a part of them was unreadable; zero otherwise
}

// current returns what the copies must have.
func (q *requirements) current(ctx context.Context) (*needs.Set, error) {
	if q.opts.Part != nil {
		return q.opts.Part.Needs(ctx)
	}
	return q.ofVolume(ctx)
}

// ofVolume returns what the volume needs. It returns nil if neither a gateway nor the control plane says that.
func (q *requirements) ofVolume(ctx context.Context) (*needs.Set, error) {
	if source := q.source.Load(); source != nil {
		if set := (*source)(); set != nil {
			return set, nil
		}
		return nil, errOpening
	}
	q.registry.mu.Lock()
	deleted := q.registry.state.Deleted
	q.registry.mu.Unlock()
	if deleted == nil {
		return nil, nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.found != nil && slices.Equal(q.clones, deleted.Clones) && (q.until.IsZero() || time.Now().Before(q.until)) {
		return q.found, nil
	}
	found, err := needs.OfDeleted(ctx, q.reader.readIntact, q.opts.Volume, deleted.Checkpoint, deleted.Clones)
	if err != nil {
		return nil, fmt.Errorf("find the objects that the clones of the deleted volume need: %w", err)
	}
	if q.found, q.clones, q.until = found.Set(), deleted.Clones, (time.Time{}); len(found.Unusable) > 0 {
		q.until = time.Now().Add(q.opts.Every)
	}
	return q.found, nil
}

// repaired says that a copy has got an object, which may be a part of the maps that could not be read.
func (q *requirements) repaired() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.until.IsZero() {
		q.found = nil
	}
}
