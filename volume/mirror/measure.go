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

var (
	_ needs.Measured  = (*Store)(nil)
	_ needs.Inspected = (*Store)(nil)
)

// measure knows what the volume needs.
type measure struct {
	source atomic.Pointer[needs.Source] // of a volume with a gateway

	mu     sync.Mutex // held while the maps of a deleted volume are read
	clones []format.ID
	found  *needs.Set // what these clones need
	until  time.Time  // when the maps have to be read again, because a part of them could not be; zero if all could
}

// Measure is how the volume says which objects it needs. All copies are compared with that.
func (s *Store) Measure(source needs.Source) {
	s.measure.source.Store(&source)
	s.doubtAll()
}

// repaired says that a copy has got an object, which may be a part of the maps that could not be read.
func (m *measure) repaired() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.until.IsZero() {
		m.found = nil
	}
}

// doubtAll has all copies compared again.
func (s *Store) doubtAll() {
	for _, m := range s.all() {
		m.doubted.Store(true)
	}
	s.settled.Store(false)
	wake(s.wake)
}

// needs returns what the volume needs. It returns nil if nobody says that: the volume was deleted, and the API server is of an older release.
func (s *Store) needs(ctx context.Context) (*needs.Set, error) {
	if source := s.measure.source.Load(); source != nil {
		if set := (*source)(); set != nil {
			return set, nil
		}
		return nil, errOpening
	}
	s.mu.Lock()
	deleted := s.state.Deleted
	s.mu.Unlock()
	if deleted == nil {
		return nil, nil
	}
	m := &s.measure
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.found != nil && slices.Equal(m.clones, deleted.Clones) && (m.until.IsZero() || time.Now().Before(m.until)) {
		return m.found, nil
	}
	found, err := needs.OfDeleted(ctx, s.intact, s.opts.Volume, deleted.Checkpoint, deleted.Clones)
	if err != nil {
		return nil, fmt.Errorf("find the objects that the clones of the deleted volume need: %w", err)
	}
	if m.found, m.clones, m.until = found.Set(), deleted.Clones, (time.Time{}); len(found.Unusable) > 0 {
		m.until = time.Now().Add(s.opts.Every)
	}
	return m.found, nil
}

// intact reads a whole object from a copy that has it intact, if there is one.
func (s *Store) intact(ctx context.Context, text string, most int64) ([]byte, error) {
	n, _ := format.ParseName(text)
	b, err := s.Tail(ctx, text, most)
	if err != nil || format.IsAsBuilt(b, n) {
		return b, err
	}
	s.Suspect(text)
	for _, one := range s.Each(text) {
		other, err := one.Tail(ctx, text, most)
		if err == nil && format.IsAsBuilt(other, n) {
			return other, nil
		}
		if err != nil && !isAnswer(err) {
			return nil, err
		}
	}
	return b, nil
}
