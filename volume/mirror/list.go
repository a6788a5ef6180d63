package mirror

import (
	"context"
	"errors"
	"strings"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// List implements [objects.Store]. A complete copy has all objects. The others may have more that nothing needs, and are listed, too, if they can be reached.
func (s *Store) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	var all []*member
	own, _, _ := strings.Cut(prefix, "/")
	each := false // without a complete copy, each one counts
	s.mu.Lock()
	if own == s.opts.Volume.String() || prefix == "" {
		ids := s.set.Complete()
		if each = len(ids) == 0 || s.opts.ListsAll; each {
			ids = s.set.IDs()
		}
		for _, id := range ids {
			all = append(all, s.members[id])
		}
	} else {
		for _, m := range s.origins {
			if m.volume.String() == own {
				all = append(all, m)
			}
		}
	}
	s.mu.Unlock()
	var seen map[string]bool
	if len(all) > 1 {
		seen = map[string]bool{}
	}
	var errs []error
	for _, m := range all {
		var stopped error // by visit
		err := m.do(ctx, func(ctx context.Context, c *copies.Client) error {
			return c.List(ctx, prefix, func(name string, size int64) error {
				if seen[name] {
					return nil
				}
				if seen != nil {
					seen[name] = true
				}
				stopped = visit(name, size)
				return stopped
			})
		})
		if stopped != nil {
			return stopped
		}
		if err != nil {
			errs = append(errs, err)
		}
	}
	switch {
	case len(all) == 0:
		return errors.New("no copy of the volume is known")
	case len(errs) == len(all), each:
		return join(errs...)
	}
	return nil
}

// names returns what a copy has.
func (s *Store) names(ctx context.Context, m *member) (map[format.Name]int64, error) {
	all := map[format.Name]int64{}
	err := m.do(ctx, func(ctx context.Context, c *copies.Client) error {
		clear(all)
		return c.List(ctx, s.opts.Volume.String()+"/", func(text string, size int64) error {
			if n, ok := format.ParseName(text); ok {
				all[n] = size
			}
			return nil
		})
	})
	return all, err
}
