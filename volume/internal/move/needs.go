package move

import (
	"errors"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
)

var errOpening = errors.New("the volume is being opened")

var _ needs.Measured = (*Store)(nil)

// Measure is how the volume says which objects it needs. A move does not rely on the list of the former place alone, which may have a copy that can't be asked.
func (s *Store) Measure(source needs.Source) {
	s.needs.Store(&source)
	s.mu.Lock()
	places := slices.Clone(s.places)
	if s.target != nil {
		s.target.wake.Notify()
	}
	s.mu.Unlock()
	for _, p := range places {
		s.measure(p)
	}
}

// needed returns what the volume needs. The error is errOpening while that is not known.
func (s *Store) needed() (*needs.Set, error) {
	source := s.needs.Load()
	if source == nil {
		return &needs.Set{All: nothing, Keeps: func(format.Name) bool { return true }}, nil
	}
	if set := (*source)(); set != nil {
		return set, nil
	}
	return nil, errOpening
}

func nothing(func(format.Name, int64) bool) {}

// measure has a place's copies measured against what the volume needs. Those in a place that does not count yet need not have anything.
func (s *Store) measure(p *place) {
	m, ok := p.Store.(needs.Measured)
	if !ok || s.needs.Load() == nil {
		return
	}
	m.Measure(func() *needs.Set {
		set, err := s.needed()
		if err == nil && s.current.Load() != p {
			return &needs.Set{All: nothing, Keeps: set.Keeps, MendStage: set.MendStage}
		}
		return set
	})
}
