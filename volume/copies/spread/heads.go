package spread

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// hooks are what Begin got last.
type hooks struct {
	named          map[string][]format.ID // by part
	noLog          bool
	renamed, sweep func()
}

func byPart(ids []format.ID) map[string][]format.ID {
	all := map[string][]format.ID{}
	for _, id := range ids {
		part := partid.Of(id.String())
		all[part] = append(all[part], id)
	}
	return all
}

// Begin is [mirror.Store.Begin] for all parts.
func (s *Store) Begin(ctx context.Context, named []format.ID, isNew bool, renamed, sweep func()) error {
	h := &hooks{named: byPart(named), noLog: len(named) == 0, renamed: renamed, sweep: sweep}
	if err := s.directory.inTurn(ctx, func() error { s.hooks.Store(h); return nil }); err != nil {
		return err
	}
	if err := s.own.all()[0].begin(ctx, isNew); err != nil {
		return err
	}
	if err := s.directory.registerKnown(ctx); err != nil {
		return err
	}
	if s.opts.GiveUp != nil && !s.directory.open.Load() {
		if err := s.directory.discover(ctx); err != nil {
			return err
		}
	}
	for _, p := range s.own.all()[1:] {
		err := p.begin(ctx, false)
		if errors.Is(err, mirror.ErrNoCopy) && s.opts.GiveUp != nil {
			err = s.directory.abandon(ctx, p)
		}
		if err != nil {
			return fmt.Errorf("part %s: %w", p.id, err)
		}
	}
	s.directory.open.Store(true)
	return nil
}

// ToName returns the copies of all parts that the next head has to name.
func (s *Store) ToName() (ids []format.ID) {
	for _, p := range s.own.all() {
		ids = append(ids, p.ToName()...)
	}
	return ids
}

// Named says that a head has been committed that names these copies.
func (s *Store) Named(ids []format.ID) {
	named := byPart(ids)
	for _, p := range s.own.all() {
		now := named[p.id]
		if before := p.named.Swap(&now); p.id == partid.First || before == nil || !slices.Equal(*before, now) || p.MustName() {
			p.Named(now) // it wakes the part's reconciler
		}
	}
}

// MustName reports whether the newest head does not name the right copies of some part.
func (s *Store) MustName() bool {
	return slices.ContainsFunc(s.own.all(), func(p *part) bool { return p.MustName() })
}
