package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// errDeleted means that an object is no longer needed.
var errDeleted = errors.New("the object was deleted")

// fetch returns an object that a copy lacks: from a copy that has it intact, or else put together from those that have it damaged.
func (s *Store) fetch(ctx context.Context, m *member, n format.Name) ([]byte, error) {
	var damaged [][]byte
	var away []error
	lacking, deleted := map[format.ID]bool{}, false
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
		case errors.Is(err, objects.ErrNotExist):
			lacking[o.id] = true
			deleted = deleted || o != m && s.hasDeleted(o, n)
		case o.is().Condition != Lost:
			away = append(away, fmt.Errorf("copy %v: %w", o.id, err))
		}
	}
	s.mu.Lock()
	if deleted = deleted || s.set.IsAbsent(lacking); deleted {
		s.set.Needless(m.id, n, lack)
	}
	s.mu.Unlock()
	if deleted {
		return nil, errDeleted
	}
	return s.mend(ctx, n, damaged, errors.Join(away...))
}

// hasDeleted reports whether an object was deleted in a copy that has said that it lacks it.
func (s *Store) hasDeleted(m *member, n format.Name) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.members[m.id] == m && m.is().Complete && s.set.Lack(m.id, n) == 0
}

// mend returns an object of which all copies are damaged that could be asked; away says why others could not. Blocks that none has intact are given up, or else
// one bad sector would keep the volume from ever getting a second copy. That waits for all copies, and for a while: a disk's error may pass.
func (s *Store) mend(ctx context.Context, n format.Name, damaged [][]byte, away error) ([]byte, error) {
	b, lost := format.Mend(damaged, n)
	if b == nil && len(damaged) > 0 {
		b = s.twin(ctx, n)
	}
	switch {
	case b != nil && lost == 0:
		return b, nil
	case away != nil:
		return nil, fmt.Errorf("no copy that answers has it intact: %w", away)
	case b == nil:
		return nil, errors.New("no copy has it with an intact directory")
	}
	why := fmt.Errorf("%d of its blocks are damaged in all copies", lost)
	s.mu.Lock()
	if s.hopeless[n].IsZero() && len(s.hopeless) < maxSuspects {
		s.hopeless[n] = time.Now()
	}
	since := s.hopeless[n]
	s.mu.Unlock()
	if since.IsZero() || time.Since(since) < s.opts.LostAfter {
		return nil, why
	}
	s.log.Error("blocks are given up: reads of them fail until they are written again; `graven volume check` lists them", "object", n, "err", why)
	s.opts.Lost(n.String(), why)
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
