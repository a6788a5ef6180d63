package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// errDeleted means that an object is no longer needed.
var errDeleted = errors.New("the object was deleted")

// errGivenUp means that an object is needed, and that no copy has had it for a while.
var errGivenUp = errors.New("no copy has the object")

// fetch returns an object that a copy lacks: from a copy that has it intact, or else put together from those that have it damaged.
func (s *Store) fetch(ctx context.Context, m *member, n format.Name) ([]byte, error) {
	var damaged [][]byte
	var away []error
	lacking := map[format.ID]bool{}
	s.mu.Lock()
	lack := s.set.Lack(m.id, n)
	s.mu.Unlock()
	others, _ := s.sources(n)
	for _, o := range others {
		var b []byte
		err := s.readFrom(ctx, o, false, func(ctx context.Context, from objects.Store) (err error) {
			b, err = readable(ctx, from, n.String())
			return err
		})
		switch {
		case err == nil && format.IsAsBuilt(b, n):
			return b, nil
		case err == nil:
			damaged = append(damaged, b)
			s.mu.Lock()
			if o != m { // it is repaired, too
				s.set.Damaged(o.id, n)
			}
			s.mu.Unlock()
		case errors.Is(err, objects.ErrNotExist):
			lacking[o.id] = true
		case o.is().Condition != Lost:
			away = append(away, o.failure(err))
		}
	}
	deleted, err := s.isDeleted(ctx, m, n, lacking)
	if err == nil && !deleted {
		var b []byte
		if b, err = s.mend(ctx, n, damaged, join(away...)); !errors.Is(err, errGivenUp) {
			return b, err
		}
	} else if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.set.Needless(m.id, n, lack)
	return nil, errDeleted
}

// isDeleted reports whether an object that m lacks was deleted. lacking are the copies that have said that they lack it. That alone proves nothing, since a copy can
// lose an object; it counts only if nobody says what the volume needs.
func (s *Store) isDeleted(ctx context.Context, m *member, n format.Name, lacking map[format.ID]bool) (bool, error) {
	needed, err := s.needs(ctx)
	if err != nil || needed != nil && needed.Keeps(n) {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.set.IsAbsent(lacking) || slices.ContainsFunc(s.set.Complete(), func(id format.ID) bool {
		return lacking[id] && (needed != nil || id != m.id && s.set.Lack(id, n) == 0)
	}), nil
}

// mend returns an object that is damaged or missing in all copies that could be asked; away says why others could not. What none has intact is given up, or else
// one bad sector would keep the volume from ever getting a second copy. That waits for all copies, and for a while: a disk's error may pass.
func (s *Store) mend(ctx context.Context, n format.Name, damaged [][]byte, away error) ([]byte, error) {
	b, lost := format.Mend(damaged, n)
	if b == nil {
		b = s.twin(ctx, n)
	}
	why := fmt.Errorf("%d of its blocks are damaged in all copies", lost)
	switch {
	case b != nil && lost == 0:
		return b, nil
	case away != nil:
		return nil, fmt.Errorf("no copy that answers has it intact: %w", away)
	case b == nil && len(damaged) > 0:
		return nil, errors.New("no copy has it with an intact directory")
	case s.isUnsure():
		return nil, errors.New("the volume's copies are not all known yet")
	case b == nil:
		why = errors.New("it is missing in all copies")
	}
	s.mu.Lock()
	if s.hopeless[n].IsZero() && (len(s.hopeless) < maxSuspects || b == nil) { // a copy from an older image can lack more, but no more than the volume has
		s.hopeless[n] = time.Now()
	}
	since := s.hopeless[n]
	isDue := s.givenUp[n] || !since.IsZero() && time.Since(since) >= s.opts.LostAfter
	if isDue && b == nil {
		s.givenUp[n] = true
	}
	s.mu.Unlock()
	if !isDue {
		return nil, why
	}
	s.log.Error("blocks are given up: reads of them fail until they are written again; `graven volume check` lists them", "object", n, "err", why)
	s.opts.Lost(n.String(), why)
	if b == nil {
		return nil, errGivenUp
	}
	return b, nil
}

// twin returns a checkpoint from its other object, or nil.
func (s *Store) twin(ctx context.Context, n format.Name) []byte {
	switch n.Kind {
	case format.KindCheckpoint:
		n.Kind = format.KindCopy
	case format.KindCopy:
		n.Kind = format.KindCheckpoint
	default:
		return nil
	}
	if b, err := s.Tail(ctx, n.String(), copies.MaxObject); err == nil && format.IsAsBuilt(b, n) {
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
