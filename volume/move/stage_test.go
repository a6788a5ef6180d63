package move

import (
	"context"
	"errors"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
	"github.com/gravenio/graven/volume/objects"
)

// withStages calls a function for each piece.
type withStages struct {
	objects.Store
	write staging.Stage
}

func (w withStages) NewStage(format.Name, int) staging.Stage { return w.write }

func newFolder(t *testing.T) objects.Store {
	t.Helper()
	dir := t.TempDir()
	id, err := objects.CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := objects.OpenFolder(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// The move may have copied the stage before the piece has arrived.
func TestMoveEndsTheStage(t *testing.T) {
	t.Parallel()
	var s *Store
	s = New(Options{}, Place{ID: format.ID{1}, Store: withStages{newFolder(t), func(context.Context, staging.Piece) error {
		return s.MoveTo(Place{ID: format.ID{2}, Store: newFolder(t)})
	}}})
	t.Cleanup(func() { _ = s.Close() })
	if err := s.Begin(t.Context(), nil, true, func() {}, func() {}); err != nil {
		t.Fatal(err)
	}
	if err := s.NewStage(format.Name{}, 1)(t.Context(), staging.Piece{}); !errors.Is(err, staging.ErrEnded) {
		t.Errorf("the piece on its way: %v", err)
	}
	if s.NewStage(format.Name{}, 1) != nil {
		t.Error("a stage begins during a move")
	}
}
