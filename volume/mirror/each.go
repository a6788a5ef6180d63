package mirror

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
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
		all = append(all, &unknown{s})
	}
	return all
}

// isUnsure reports whether other copies than those on record may count: etcd was restored to an earlier state, and this gateway has not found out yet.
func (s *Store) isUnsure() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.begun && len(s.set.Complete()) == 0
}

// unknown stands for the copies that a restored record lacks. A read waits for them.
type unknown struct{ objects.Store }

func (u *unknown) wait() error {
	if own, _ := u.Store.(*Store); own.isUnsure() {
		return errors.New("etcd was restored to an earlier state, and the volume's copies are not all known yet")
	}
	return objects.ErrLeft
}

// Get implements [objects.Store].
func (u *unknown) Get(context.Context, string, int64, []byte) error { return u.wait() }

// Tail implements [objects.Store].
func (u *unknown) Tail(context.Context, string, int64) ([]byte, error) { return nil, u.wait() }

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
		err = errors.Join(err, objects.ErrNotExist)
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

// Suspect says that some copy has given something of an object that was not right. All copies of it are checked, and those that are damaged get it anew.
func (s *Store) Suspect(text string) {
	n, ok := format.ParseName(text)
	if !ok || n.Volume != s.opts.Volume {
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
	for _, m := range s.all() {
		if f := m.folder.Load(); f != nil {
			f.Forget(n.String())
		}
		var b []byte
		err := m.do(ctx, func(ctx context.Context, c *copies.Client) (err error) {
			b, err = c.Tail(ctx, n.String(), copies.MaxObject)
			return err
		})
		if err != nil {
			continue
		}
		if bad, err := format.Verify(b, n); bad > 0 || err != nil {
			s.log.Warn("an object is damaged in a copy of the volume, and is stored there anew", "copy", m.id, "daemon", m.is().Daemon, "object", n, "blocks", bad)
			s.mu.Lock()
			s.set.Damaged(m.id, n)
			s.mu.Unlock()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.suspects, n)
}
