package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// errDeleted means that an object is no longer needed.
var errDeleted = errors.New("the object was deleted")

// errGivenUp means that an object is needed, and that no copy has had it for a while.
var errGivenUp = errors.New("no copy has the object")

// salvager finds intact bytes of an object for a rebuild, or decides that the object is deleted or lost.
type salvager struct {
	*common
	losses       *losses
	reader       *reader
	registry     *registry
	requirements *requirements
}

// obtain returns an object that a copy lacks: from a copy that has it intact, or else put together from those that have it damaged.
func (s *salvager) obtain(ctx context.Context, m *member, n format.Name) ([]byte, error) {
	var damaged [][]byte
	var away []error
	lacking := map[format.ID]bool{}
	s.registry.mu.Lock()
	lack := s.registry.set.Lack(m.id, n)
	s.registry.mu.Unlock()
	others, _ := s.registry.sources(n)
	for _, o := range others {
		var b []byte
		err := s.reader.readFrom(ctx, o, false, func(ctx context.Context, from objects.Store) (err error) {
			b, err = readable(ctx, from, n.String())
			return err
		})
		switch {
		case err == nil && format.IsAsBuilt(b, n):
			return b, nil
		case err == nil:
			damaged = append(damaged, b)
			s.registry.mu.Lock()
			if o != m { // it is repaired, too
				s.registry.set.Damaged(o.id, n)
			}
			s.registry.mu.Unlock()
		case errors.Is(err, objects.ErrNotExist):
			lacking[o.id] = true
		case o.registered().Condition != Lost:
			away = append(away, o.failure(err))
		}
	}
	deleted, err := s.isDeleted(ctx, m, n, lacking)
	if err == nil && !deleted {
		var b []byte
		if b, err = s.reconstruct(ctx, n, damaged, join(away...)); !errors.Is(err, errGivenUp) {
			return b, err
		}
	} else if err != nil {
		return nil, err
	}
	s.registry.mu.Lock()
	defer s.registry.mu.Unlock()
	s.registry.set.Needless(m.id, n, lack)
	return nil, errDeleted
}

// isDeleted reports whether an object that m lacks was deleted. lacking are the copies that have said that they lack it. That alone proves nothing, since a copy can
// lose an object; it counts only if nobody says what the volume needs.
func (s *salvager) isDeleted(ctx context.Context, m *member, n format.Name, lacking map[format.ID]bool) (bool, error) {
	needed, err := s.requirements.current(ctx)
	if err != nil || needed != nil && needed.Keeps(n) {
		return false, err
	}
	s.registry.mu.Lock()
	defer s.registry.mu.Unlock()
	return s.registry.set.IsAbsent(lacking) || slices.ContainsFunc(s.registry.set.Complete(), func(id format.ID) bool {
		return lacking[id] && (needed != nil || id != m.id && s.registry.set.Lack(id, n) == 0)
	}), nil
}

// reconstruct returns an object that is damaged or missing in all copies that could be asked; away says why others could not. What none has intact is given up, or else
// one bad sector would keep the volume from ever getting a second copy. That waits for all copies, and for a while: a disk's error may pass.
func (s *salvager) reconstruct(ctx context.Context, n format.Name, damaged [][]byte, away error) ([]byte, error) {
	b, lost := format.Mend(damaged, n)
	if b == nil {
		b = s.otherCheckpoint(ctx, n)
	}
	if s.opts.Part != nil && (b == nil || lost > 0) {
		if other, err := s.opts.Part.Elsewhere(ctx, n); !errors.Is(err, objects.ErrNotExist) {
			return other, err
		}
	}
	why := fmt.Errorf("%d of its blocks are damaged in all copies", lost)
	switch {
	case b != nil && lost == 0:
		return b, nil
	case away != nil:
		return nil, fmt.Errorf("no copy that answers has it intact: %w", away)
	case b == nil && len(damaged) > 0:
		return nil, errors.New("no copy has it with an intact directory")
	case s.registry.isUnsure():
		return nil, errors.New("the volume's copies are not all known yet")
	case b == nil:
		why = errors.New("it is missing in all copies")
	}
	if !s.losses.giveUp(n, b == nil, s.opts.LostAfter) {
		return nil, why
	}
	s.log.Error("blocks are given up: reads of them fail until they are written again; `graven volume check` lists them", "object", n, "err", why)
	s.opts.Lost(n.String(), why)
	if b == nil {
		return nil, errGivenUp
	}
	return b, nil
}

// otherCheckpoint returns a checkpoint from its other object, or nil.
func (s *salvager) otherCheckpoint(ctx context.Context, n format.Name) []byte {
	switch n.Kind {
	case format.KindCheckpoint:
		n.Kind = format.KindCopy
	case format.KindCopy:
		n.Kind = format.KindCheckpoint
	default:
		return nil
	}
	if b, err := s.reader.tail(ctx, n.String(), copies.MaxObject); err == nil && format.IsAsBuilt(b, n) {
		return b
	}
	return nil
}

// readable returns an object, with zeroes where its medium can't be read.
func readable(ctx context.Context, from objects.Store, name string) ([]byte, error) {
	b, err := from.Tail(ctx, name, copies.MaxObject)
	if !errors.Is(err, objects.ErrUnreadable) {
		return b, err
	}
	b = nil
	if err := from.List(ctx, name, func(_ string, size int64) error {
		b = make([]byte, min(size, copies.MaxObject))
		return nil
	}); err != nil {
		return nil, err
	}
	for at := 0; at < len(b); at += format.BlockSize {
		page := b[at:min(at+format.BlockSize, len(b))]
		if err := from.Get(ctx, name, int64(at), page); errors.Is(err, objects.ErrUnreadable) {
			clear(page)
		} else if err != nil {
			return nil, err
		}
	}
	return b, nil
}
