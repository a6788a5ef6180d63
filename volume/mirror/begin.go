package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/copyset"
	"github.com/gravenio/graven/volume/format"
)

// Begin lets the volume's gateway use the copies, when it has read its log. named are the copies that the newest head names, and isNew says that there has
// never been one. From then on, renamed is called when the next head has to name others (see ToName), and sweep when a copy has become complete, which may have
// objects that nothing needs. Both must return at once.
func (s *Store) Begin(ctx context.Context, named []format.ID, isNew bool, renamed, sweep func()) error {
	s.mu.Lock()
	s.begun, s.named, s.renamed, s.sweep = true, named, renamed, sweep
	s.set.Named(named)
	s.mu.Unlock()
	for told := false; ; told = true {
		err := s.establish(ctx, isNew)
		if err == nil {
			break
		}
		if refused := (*refusedError)(nil); errors.As(err, &refused) {
			return refused.error
		}
		if !told {
			s.log.Warn("the volume's copies can't be used yet; retrying", "err", err)
		}
		select {
		case <-time.After(slowestPause):
		case <-ctx.Done():
			return join(err, context.Cause(ctx))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.tending {
		s.tending = true
		s.running.Go(s.tend)
	}
	return nil
}

// establish finds out which copies are complete, if the control plane does not know: the volume is new, or etcd was restored to an earlier state.
func (s *Store) establish(ctx context.Context, isNew bool) error {
	if err := s.lookNow(ctx); err != nil { // only now, the grant is a gateway's
		return err
	}
	s.mu.Lock()
	complete, record, named := s.set.Complete(), s.set.Record(), s.set.Believed(s.named)
	s.mu.Unlock()
	switch {
	case len(complete) > 0 && s.opts.GiveUp != nil:
		return s.giveUp(ctx)
	case len(complete) > 0:
		return nil
	case len(named) == 0:
		return s.findComplete(ctx, isNew && s.opts.GiveUp == nil, nil)
	}
	_, unknown := copyset.Restored(record, named)
	if len(unknown) > 0 {
		if err := s.change(ctx, func() (Change, bool) { return Change{Adopt: unknown}, true }); err != nil {
			return err
		}
	}
	known := func(id format.ID) bool { return s.members[id] != nil }
	err := s.change(ctx, func() (Change, bool) {
		complete, _ = copyset.Restored(s.set.Record(), named)
		complete = slices.DeleteFunc(slices.Clone(complete), func(id format.ID) bool { return !known(id) })
		return Change{Complete: complete}, len(complete) > 0
	})
	if err == nil && len(complete) == 0 {
		return fmt.Errorf("etcd was restored to an earlier state, and no daemon has copy %v, which the volume's log names: start the daemons that were used last", named)
	}
	return err
}

// refusedError ends Begin.
type refusedError struct{ error }

// giveUp goes on without the copies that can't be read, if these are all complete ones.
func (s *Store) giveUp(ctx context.Context) error {
	var lost []Copy
	all := s.all()
	for _, m := range all {
		asking, cancel := context.WithTimeout(ctx, s.opts.requestTimeout)
		_, err := m.check(asking)
		cancel()
		c := m.is()
		if err == nil && c.Complete {
			return nil
		}
		if err != nil {
			lost = append(lost, c)
		}
	}
	if len(lost) == len(all) {
		return &refusedError{errors.New("no copy of the volume can be read: start one of the daemons that have them")}
	}
	if err := s.opts.GiveUp(ctx, lost); err != nil {
		return &refusedError{err}
	}
	ids := make([]format.ID, len(lost))
	for i := range lost {
		ids[i] = lost[i].ID
	}
	return s.findComplete(ctx, false, ids)
}

// findComplete finds out which copies are complete when neither the record nor a log says so: those with the most objects. They get from the others what only
// these have. The copies of a new volume are made first, and one that can't be reached gets everything later. Those that are lost leave the set.
func (s *Store) findComplete(ctx context.Context, isNew bool, lost []format.ID) error {
	has, needed, most := map[format.ID]map[format.Name]int64{}, map[format.Name]int64{}, 0
	var errs []error
	for _, m := range s.all() {
		if slices.Contains(lost, m.id) {
			continue
		}
		var err error
		if isNew {
			creating, cancel := context.WithTimeout(ctx, s.opts.requestTimeout)
			err = m.create(creating, false)
			cancel()
		}
		var names map[format.Name]int64
		if err == nil {
			names, err = s.names(ctx, m)
		}
		switch {
		case err == nil:
			has[m.id], most = names, max(most, len(names))
			maps.Copy(needed, names)
		case !isGone(err) && m.is().Condition != Lost:
			errs = append(errs, err)
		}
	}
	if len(has) == 0 || len(errs) > 0 && (!isNew || most > 0) {
		return join(append(errs, errors.New("no copy of the volume is known to be complete"))...)
	}
	return s.change(ctx, func() (c Change, wanted bool) {
		for id, names := range has {
			s.set.Compared(id, maps.Keys(needed), func(n format.Name) bool { _, ok := names[n]; return ok })
			if len(names) == most {
				c.Complete = append(c.Complete, id)
			}
		}
		c.Incomplete, c.Remove = lost, lost
		return c, true
	})
}

func (s *Store) all() (all []*member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.set.IDs() {
		all = append(all, s.members[id])
	}
	return all
}

// ToName returns the copies that the next head has to name. All objects to which it leads must have been stored before.
func (s *Store) ToName() []format.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := s.set.ToName()
	s.set.Naming(ids)
	s.naming = ids
	return ids
}

// counts reports whether a copy would be called complete after a restore of etcd, by this gateway or the next one.
func (s *Store) counts(id format.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.named, id) || slices.Contains(s.naming, id) || slices.Contains(s.set.Believed(nil), id)
}

// Named says that a head has been committed that names these copies.
func (s *Store) Named(ids []format.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.named = ids
	s.set.Named(ids)
	wake(s.wake)
}

// MustName reports whether another head is needed, since the newest one does not name the right copies.
func (s *Store) MustName() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.set.IsNamed()
}

// name has the next head made if it has to name others.
func (s *Store) name() {
	if s.MustName() {
		s.renamed()
	}
}
