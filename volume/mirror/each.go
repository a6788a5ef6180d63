package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// single is one copy of some object as a store for reading. It is asked at its daemon, not in its folder: the two are the same medium.
type single struct {
	objects.Store
	m *member
}

// Each returns the copies that may have an object, each as a store of its own, those first that are likely to answer.
func (s *Store) Each(text string) (all []objects.Store) {
	n, ok := format.ParseName(text)
	if !ok {
		return nil
	}
	sources, own := s.sources(n)
	for _, m := range sources {
		all = append(all, &single{s, m})
	}
	if own && s.isUnsure() {
		all = append(all, &unknown{s, s.awaitOwn})
	}
	if !own {
		asked := listed(sources)
		all = append(all, &unknown{s, func(ctx context.Context) error { return cmp.Or(s.confirm(ctx, n, asked), objects.ErrNotExist) }})
	}
	return all
}

// isUnsure reports whether other copies than those on record may count: etcd was restored to an earlier state, and this gateway has not found out yet.
func (s *Store) isUnsure() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.begun && len(s.set.Complete()) == 0
}

// awaitOwn answers for the copies that a restored record lacks.
func (s *Store) awaitOwn(context.Context) error {
	if s.isUnsure() {
		return errors.New("etcd was restored to an earlier state, and the volume's copies are not all known yet")
	}
	return objects.ErrLeft
}

// listed returns copies with whether they are complete.
func listed(some []*member) map[*member]bool {
	all := map[*member]bool{}
	for _, m := range some {
		all[m] = m.is().Complete
	}
	return all
}

// confirm returns nil if the copies that were asked for an object of an origin are still those on record. Another gateway changes them without telling this one,
// so until then no answer of theirs is final. If they have changed, the error is [objects.ErrLeft].
func (s *Store) confirm(ctx context.Context, n format.Name, asked map[*member]bool) error {
	if err := s.lookNow(ctx); err != nil {
		return err
	}
	now, _ := s.sources(n)
	switch {
	case !maps.Equal(listed(now), asked):
		return objects.ErrLeft
	case !slices.Contains(slices.Collect(maps.Values(asked)), true):
		return fmt.Errorf("no copy of volume %v is known to be complete", n.Volume)
	}
	return nil
}

// unknown stands for the copies that this gateway may not know of. Its reads only fail.
type unknown struct {
	objects.Store
	answer func(context.Context) error
}

// Get implements [objects.Store].
func (u *unknown) Get(ctx context.Context, _ string, _ int64, _ []byte) error { return u.answer(ctx) }

// Tail implements [objects.Store].
func (u *unknown) Tail(ctx context.Context, _ string, _ int64) ([]byte, error) {
	return nil, u.answer(ctx)
}

// isMember reports whether the copy is still used.
func (s *single) isMember() bool {
	own, _ := s.Store.(*Store)
	own.mu.Lock()
	defer own.mu.Unlock()
	if own.members[s.m.id] == s.m {
		return true
	}
	for _, m := range own.origins {
		if m == s.m {
			return true
		}
	}
	return false
}

func (s *single) read(ctx context.Context, f func(context.Context, *copies.Client) error) error {
	if !s.isMember() {
		return fmt.Errorf("copy %v: %w", s.m.id, objects.ErrLeft)
	}
	err := s.m.do(ctx, f)
	if isGone(err) {
		err = join(err, objects.ErrNotExist)
	}
	return err
}

// Get implements [objects.Store].
func (s *single) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.read(ctx, func(ctx context.Context, c *copies.Client) error { return c.Get(ctx, name, off, p) })
}

// Tail implements [objects.Store].
func (s *single) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = s.read(ctx, func(ctx context.Context, c *copies.Client) error {
		b, err = c.Tail(ctx, name, most)
		return err
	})
	return b, err
}

// Complete returns the complete copies of the store's volume, or of a volume from which it was cloned, for a check of each.
func (s *Store) Complete(volume format.ID) (all []needs.Copy) {
	sources, _ := s.sources(format.Name{Volume: volume})
	for _, m := range sources {
		if c := m.is(); c.Complete && c.Condition != Lost {
			all = append(all, needs.Copy{ID: c.ID, Daemon: c.Daemon, Read: m.whole, Verify: m.verify})
		}
	}
	return all
}

// whole reads an object at the copy's daemon.
func (m *member) whole(ctx context.Context, name string) (b []byte, err error) {
	err = m.do(ctx, func(ctx context.Context, c *copies.Client) (err error) {
		b, err = c.Tail(ctx, name, copies.MaxObject)
		return err
	})
	return b, err
}

// verify has the copy's daemon read an object; see [needs.Copy].
func (m *member) verify(ctx context.Context, name string) error {
	err := m.do(ctx, func(ctx context.Context, c *copies.Client) error {
		err := c.Verify(ctx, name)
		if err != nil && !isAnswer(err) { // such as that of an older agent, which is not silent
			_, herr := c.Health(ctx)
			return cmp.Or(herr, join(copies.ErrRequest, err))
		}
		return err
	})
	if errors.Is(err, copies.ErrDamaged) {
		return join(format.ErrCorrupt, err)
	}
	return err
}

// Suspect says that some copy has given something of an object that was not right. All copies of it are checked, and those that are damaged get it anew.
func (s *Store) Suspect(text string) {
	n, ok := format.ParseName(text)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.suspects) < maxSuspects {
		s.suspects[n] = true
	}
	wake(s.wake)
}

// maxSuspects is how many objects wait for a check. Others are found by the daemons' scrubs, or by their next reads.
const maxSuspects = 1 << 10

// suspect returns an object that is to be checked.
func (s *Store) suspect() (format.Name, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := range s.suspects {
		return n, true
	}
	return format.Name{}, false
}

// inspect reads an object from all copies, and notes which are damaged.
func (s *Store) inspect(ctx context.Context, n format.Name) {
	all, own := s.sources(n)
	for _, m := range all {
		if f := m.folder.Load(); f != nil {
			f.Forget(n.String())
		}
		if !own { // this gateway may not repair it
			_ = m.verify(ctx, n.String()) // the daemon has it repaired
			continue
		}
		b, err := m.whole(ctx, n.String())
		if errors.Is(err, objects.ErrNotExist) && m.is().Complete {
			m.doubted.Store(true)
		}
		if err != nil {
			continue
		}
		if !format.IsAsBuilt(b, n) {
			s.log.Warn("an object is damaged in a copy of the volume, and is stored there anew", "copy", m.id, "daemon", m.is().Daemon, "object", n)
			s.mu.Lock()
			s.set.Damaged(m.id, n)
			s.mu.Unlock()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.suspects, n)
}
