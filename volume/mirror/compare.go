package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
)

// compare finds out what a copy lacks: what the volume needs, and what any complete copy has, such as the objects for the next head. It returns the sizes
// of the objects. What a deleted volume needs takes long to find out, so without thorough that is done only if the copies differ.
func (s *Store) compare(ctx context.Context, m *member, thorough bool) (wanted map[format.Name]int64, err error) {
	m.doubted.Store(false)
	defer func() {
		if err != nil {
			m.doubted.Store(true)
		}
	}()
	var needed *needs.Set // before the lists: a complete copy has got all of it by then
	if thorough || s.measure.source.Load() != nil {
		if needed, err = s.needs(ctx); err != nil && !errors.Is(err, errOpening) { // Measure has it compared again
			return nil, err
		}
	}
	if wanted, err = s.namesOfOthers(ctx, m); err != nil {
		return nil, err
	}
	s.mu.Lock()
	for n := range s.storing { // its PUT finds out whether the copy takes it; every other PUT of a listed object has ended
		delete(wanted, n)
	}
	for n := range s.set.Unfinished() { // or failed, and the next one finds that out
		delete(wanted, n)
	}
	s.mu.Unlock()
	has, err := s.names(ctx, m)
	if err != nil {
		return nil, fmt.Errorf("list the copy: %w", err)
	}
	if !thorough && needed == nil && !hasAll(has, wanted) { // what a deleted volume's clones no longer need must not be copied back
		return s.compare(ctx, m, true)
	}
	for n, size := range has {
		if other, ok := wanted[n]; ok && other != size {
			s.Suspect(n.String())
		}
	}
	if s.recall(has) || s.recall(wanted) {
		s.doubtAll()
	}
	if needed != nil {
		if m.is().Complete { // another one may have missed a deletion
			maps.DeleteFunc(wanted, func(n format.Name, _ int64) bool { return !needed.Keeps(n) })
		}
		s.addNeeded(wanted, has, needed)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.members[m.id] != m {
		return nil, errors.New("the copy is no longer on its disk")
	}
	s.set.Compared(m.id, maps.Keys(wanted), func(n format.Name) bool { _, ok := has[n]; return ok })
	return wanted, nil
}

func hasAll(has, wanted map[format.Name]int64) bool {
	for n := range wanted {
		if _, ok := has[n]; !ok {
			return false
		}
	}
	return true
}

// namesOfOthers returns what the other complete copies have. For an incomplete copy, one of them has to answer.
func (s *Store) namesOfOthers(ctx context.Context, m *member) (map[format.Name]int64, error) {
	all, answered := map[format.Name]int64{}, m.is().Complete
	failed := errors.New("no other copy is complete")
	for _, likely := range []bool{true, false} {
		for _, o := range s.all() {
			if o == m || !o.is().Complete || o.answers() != likely || !likely && answered {
				continue
			}
			names, err := s.names(ctx, o)
			if err != nil {
				failed = err
				continue
			}
			maps.Copy(all, names)
			answered = true
		}
	}
	if !answered {
		return nil, failed
	}
	return all, nil
}

// addNeeded adds what the volume needs to wanted, except for what was given up. An object that is too short is taken out of has.
func (s *Store) addNeeded(wanted, has map[format.Name]int64, needed *needs.Set) {
	s.mu.Lock()
	givenUp := maps.Clone(s.givenUp)
	s.mu.Unlock()
	for n, least := range needed.All {
		if size, ok := has[n]; ok && size < least {
			delete(has, n)
		}
		if !givenUp[n] {
			wanted[n] = max(wanted[n], least)
		}
	}
}

// recall reports whether a list has objects that were given up. They count again.
func (s *Store) recall(names map[format.Name]int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := len(s.givenUp)
	maps.DeleteFunc(s.givenUp, func(n format.Name, _ bool) bool { _, ok := names[n]; return ok })
	return len(s.givenUp) < before
}
