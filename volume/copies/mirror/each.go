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
	"github.com/gravenio/graven/volume/internal/staging"
	"github.com/gravenio/graven/volume/objects"
)

// single is one copy of some object as a store for reading. It is asked at its daemon, not in its folder: the two are the same medium.
type single struct {
	objects.Store
	registry *registry
	m        *member
}

// each implements [Store.Each].
func (r *reader) each(text string) (all []objects.Store) {
	n, ok := format.ParseName(text)
	if !ok {
		return nil
	}
	sources, own := r.registry.sources(n)
	for _, m := range sources {
		all = append(all, &single{r.whole, r.registry, m})
	}
	if own && r.registry.isUnsure() {
		all = append(all, &unknown{r.whole, r.awaitOwn})
	}
	if !own {
		asked := listed(sources)
		all = append(all, &unknown{r.whole, func(ctx context.Context) error { return cmp.Or(r.confirmOrigins(ctx, n, asked), objects.ErrNotExist) }})
	}
	return all
}

// awaitOwn answers for the copies that a restored record lacks.
func (r *reader) awaitOwn(context.Context) error {
	if r.registry.isUnsure() {
		return errors.New("etcd was restored to an earlier state, and the volume's copies are not all known yet")
	}
	return objects.ErrLeft
}

// listed returns copies with whether they are complete.
func listed(some []*member) map[*member]bool {
	all := map[*member]bool{}
	for _, m := range some {
		all[m] = m.registered().Complete
	}
	return all
}

// confirmOrigins returns nil if the copies that were asked for an object of an origin are still those that are registered. Another gateway changes them without telling this one,
// so until then no answer of theirs is final. If they have changed, the error is [objects.ErrLeft].
func (r *reader) confirmOrigins(ctx context.Context, n format.Name, asked map[*member]bool) error {
	if err := r.registry.reload(ctx); err != nil {
		return err
	}
	now, _ := r.registry.sources(n)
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

func (s *single) read(ctx context.Context, f func(context.Context, *copies.Client) error) error {
	if !s.registry.isMember(s.m) {
		return fmt.Errorf("copy %v: %w", s.m.id, objects.ErrLeft)
	}
	err := s.m.do(ctx, f)
	if isGone(err) || (err != nil && s.m.isWrittenOff()) {
		err = join(err, objects.ErrNotExist)
	}
	return err
}

// Get implements [objects.Store].
func (s *single) Get(ctx context.Context, name string, off int64, p []byte) error {
	err := s.read(ctx, func(ctx context.Context, c *copies.Client) error { return c.Get(ctx, name, off, p) })
	if errors.Is(err, objects.ErrNotExist) && s.m.owesStage(name) {
		return s.m.failure(staging.ErrMissing)
	}
	return err
}

// Tail implements [objects.Store].
func (s *single) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = s.read(ctx, func(ctx context.Context, c *copies.Client) error {
		b, err = c.Tail(ctx, name, most)
		return err
	})
	return b, err
}

// completeCopies implements [Store.Complete].
func (r *reader) completeCopies(volume format.ID) (all []needs.Copy) {
	sources, _ := r.registry.sources(format.Name{Volume: volume})
	for _, m := range sources {
		if c := m.registered(); c.Complete && c.Condition != Lost {
			all = append(all, needs.Copy{ID: c.ID, Daemon: c.Daemon, Read: m.whole, List: m.listAll, Verify: m.verify})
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
		if err != nil && !isAnswer(err) { // a slow read of the object does not make the agent silent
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

// readIntact reads a whole object from a copy that has it intact, if there is one.
func (r *reader) readIntact(ctx context.Context, text string, most int64) ([]byte, error) {
	n, _ := format.ParseName(text)
	b, err := r.tail(ctx, text, most)
	if err != nil || format.IsAsBuilt(b, n) {
		return b, err
	}
	r.suspects.add(n)
	for _, one := range r.each(text) {
		other, err := one.Tail(ctx, text, most)
		if err == nil && format.IsAsBuilt(other, n) {
			return other, nil
		}
		if err != nil && !isAnswer(err) {
			return nil, err
		}
	}
	return b, nil
}

func (m *member) listAll(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	return m.do(ctx, func(ctx context.Context, c *copies.Client) error { return c.List(ctx, prefix, visit) })
}
