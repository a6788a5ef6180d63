package mirror

import (
	"context"
	"errors"
	"strings"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// list implements [Store.List].
func (r *reader) list(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	var all []*member
	own, _, _ := strings.Cut(prefix, "/")
	each := false // without a complete copy, each one counts
	r.registry.mu.Lock()
	if own == r.opts.Volume.String() || prefix == "" {
		ids := r.registry.set.Complete()
		if each = len(ids) == 0 || r.opts.ListsAll; each {
			ids = r.registry.set.IDs()
		}
		for _, id := range ids {
			all = append(all, r.registry.members[id])
		}
	} else {
		for _, m := range r.registry.origins {
			if m.volume.String() == own {
				all = append(all, m)
			}
		}
	}
	r.registry.mu.Unlock()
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
			m.unswept.Store(true)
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
func (m *member) names(ctx context.Context) (map[format.Name]int64, error) {
	all := map[format.Name]int64{}
	err := m.do(ctx, func(ctx context.Context, c *copies.Client) error {
		clear(all)
		return c.List(ctx, m.options.Volume.String()+"/", func(text string, size int64) error {
			if n, ok := format.ParseName(text); ok {
				all[n] = size
			}
			return nil
		})
	})
	return all, err
}
