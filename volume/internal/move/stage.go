package move

import (
	"context"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
)

var _ staging.Store = (*Store)(nil)

// NewStage is for this module's gateways. It returns a stage in the place that counts, or nil. A move ends the stage,
// and then copies it like any object.
func (s *Store) NewStage(n format.Name, blocks int) staging.Stage {
	p := s.restingPlace()
	if p == nil {
		return nil
	}
	store, ok := p.Store.(staging.Store)
	if !ok {
		return nil
	}
	write := store.NewStage(n, blocks)
	if write == nil {
		return nil
	}
	return func(ctx context.Context, piece staging.Piece) error {
		if s.restingPlace() != p {
			return staging.ErrEnded
		}
		err := write(ctx, piece)
		if err == nil && s.restingPlace() != p { // the other place may have got the stage without this piece
			return staging.ErrEnded
		}
		return err
	}
}

// restingPlace returns the place that counts, or nil during a move.
func (s *Store) restingPlace() *place {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.target != nil {
		return nil
	}
	return s.current.Load()
}
