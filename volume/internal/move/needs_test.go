package move

import (
	"context"
	"errors"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// unlisting lists nothing, as copies do of which the one that answers has lost everything.
type unlisting struct{ objects.Store }

func (unlisting) List(context.Context, string, func(string, int64) error) error { return nil }

// The former store is emptied after a move, so the new one has to get what the volume needs, whatever the former store lists.
func TestMoveIsMeasured(t *testing.T) {
	t.Parallel()
	n := format.Name{Volume: format.ID{1}, Kind: format.KindSegment, Number: format.Number{Number: 1}}
	s, from := New(Options{Volume: n.Volume}), newPlace(Place{Store: unlisting{}})
	f := &filling{place: newPlace(Place{Store: unlisting{}}), lacks: map[format.Name]int64{}}
	s.Measure(needs.Unknown)
	if err := s.compare(t.Context(), from, f); !errors.Is(err, errOpening) || f.isReady() {
		t.Errorf("before the volume says what it needs: %v", err)
	}
	s.Measure((&needs.Found{Sizes: map[format.Name]int64{n: 1}}).Set)
	if err := s.compare(t.Context(), from, f); err != nil || f.isReady() {
		t.Errorf("the new store counts without a needed object: %v", err)
	}
}

// halfStored lists an object that only one of its two copies has.
type halfStored struct {
	objects.Store
	name format.Name
}

func (h halfStored) List(_ context.Context, _ string, visit func(string, int64) error) error {
	return visit(h.name.String(), 1)
}

func (h halfStored) CopySets() [][]needs.Copy {
	return [][]needs.Copy{{{List: h.List}, {List: unlisting{}.List}}}
}

func TestListedObjectMayBeOnTooFewDisks(t *testing.T) {
	t.Parallel()
	n := format.Name{Volume: format.ID{1}, Kind: format.KindSegment, Number: format.Number{Number: 1}}
	p := newPlace(Place{Store: halfStored{name: n}})
	f := &filling{place: p, lacks: map[format.Name]int64{}}
	if err := New(Options{Volume: n.Volume}).compare(t.Context(), p, f); err != nil || f.isReady() {
		t.Errorf("the new store counts with one copy of an object: %v", err)
	}
}
