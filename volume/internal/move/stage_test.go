package move

import (
	"context"
	"errors"
	"testing"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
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

func TestMoveMendsAStage(t *testing.T) {
	t.Parallel()
	n := format.Name{Volume: format.ID{1}, Kind: format.KindStage, Number: format.Number{Number: 1}}
	from, to := newPlace(Place{Store: newFolder(t)}), newPlace(Place{Store: newFolder(t)})
	t.Cleanup(func() { _, _ = from.Store.Close(), to.Store.Close() })
	if err := from.Store.Put(t.Context(), n.String(), []byte("damaged")); err != nil {
		t.Fatal(err)
	}
	s := New(Options{Volume: n.Volume})
	s.Measure(func() *needs.Set {
		return &needs.Set{MendStage: func(format.Name, []byte) []byte { return []byte("intact") }}
	})

	if _, err := s.copyOne(t.Context(), from, to, n, rate.NewLimiter(rate.Inf, 0)); err != nil {
		t.Fatal(err)
	}
	if got, err := to.Store.Tail(t.Context(), n.String(), maxObject); string(got) != "intact" {
		t.Errorf("the new store has %q, want the volume's bytes: %v", got, err)
	}
}
