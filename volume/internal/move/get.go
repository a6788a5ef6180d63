package move

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

// read calls f with the place that counts. If the volume has moved meanwhile, the object may be gone from the former one. Before Begin, it calls f with one
// place after the other: what any of them has is right.
func (s *Store) read(f func(objects.Store) error) error {
	for {
		p := s.current.Load()
		if p == nil {
			return s.readAny(f)
		}
		if err := f(p.Store); err == nil || p == s.current.Load() {
			return err
		}
	}
}

func (s *Store) readAny(f func(objects.Store) error) error {
	var missing, failed error
	for _, p := range s.Stores() {
		switch err := f(p); {
		case err == nil:
			return nil
		case errors.Is(err, objects.ErrNotExist):
			missing = err
		default:
			failed = err
		}
	}
	if failed != nil {
		return failed
	}
	return missing
}

// Get implements [objects.Store].
func (s *Store) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.read(func(o objects.Store) error { return o.Get(ctx, name, off, p) })
}

// Tail implements [objects.Store].
func (s *Store) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = s.read(func(o objects.Store) (err error) {
		b, err = o.Tail(ctx, name, most)
		return err
	})
	return b, err
}

// GetNow implements [objects.Quick].
func (s *Store) GetNow(name string, off int64, p []byte) bool {
	return s.Fetch(name, off, p) == objects.Done
}

// Fetch implements [objects.Fetcher].
func (s *Store) Fetch(name string, off int64, p []byte) objects.Fetched {
	if now := s.current.Load(); now != nil {
		return objects.Fetch(now.Store, name, off, p)
	}
	return objects.NotBegun
}

// Direct is for this module's gateways. It returns an object's file if a short range should be read past the system's cache.
func (s *Store) Direct(name string, off int64, n int) *direct.File {
	if now := s.current.Load(); now != nil {
		if d, ok := now.Store.(direct.Store); ok {
			return d.Direct(name, off, n)
		}
	}
	return nil
}

// Gather reads many ranges at once, if the place that counts can do that.
func (s *Store) Gather(ctx context.Context, parts []*gather.Part) {
	if now := s.current.Load(); now != nil {
		if g, ok := now.Store.(gather.Store); ok {
			g.Gather(ctx, parts)
		}
	}
}

// GathersAll reports whether the place that counts can gather, and has no object on this host.
func (s *Store) GathersAll() bool {
	now := s.current.Load()
	if now == nil {
		return false
	}
	g, ok := now.Store.(gather.Store)
	return ok && g.GathersAll()
}

// List implements [objects.Store]. Before Begin, it lists all places.
func (s *Store) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	if now := s.current.Load(); now != nil {
		return now.Store.List(ctx, prefix, visit)
	}
	seen := map[string]bool{}
	for _, p := range s.Stores() {
		err := p.List(ctx, prefix, func(name string, size int64) error {
			if seen[name] {
				return nil
			}
			seen[name] = true
			return visit(name, size)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Room implements [objects.Roomy]; zero if it is not known.
func (s *Store) Room() (left, size uint64, err error) {
	if r, ok := s.Current().Store.(objects.Roomy); ok {
		return r.Room()
	}
	return 0, 0, nil
}

// KeepsReserve says whether the place that counts keeps the reserve itself.
func (s *Store) KeepsReserve() bool { return reserve.IsKeptBy(s.Current().Store) }

// Each implements volume.Copies.
func (s *Store) Each(name string) []objects.Store {
	now := s.current.Load()
	if now.copies != nil {
		return now.copies.Each(name)
	}
	return []objects.Store{now.Store}
}

// Suspect implements volume.Copies.
func (s *Store) Suspect(name string) {
	if now := s.current.Load(); now.copies != nil {
		now.copies.Suspect(name)
	} else {
		s.Forget(name)
	}
}

// Forget implements [objects.Forgetful].
func (s *Store) Forget(name string) {
	if f, ok := s.Current().Store.(objects.Forgetful); ok {
		f.Forget(name)
	}
}

var (
	_ direct.Store      = (*Store)(nil)
	_ objects.Quick     = (*Store)(nil)
	_ objects.Roomy     = (*Store)(nil)
	_ objects.Forgetful = (*Store)(nil)
	_ objects.Joined    = (*Store)(nil)
	_ objects.ByRecipe  = (*Store)(nil)
)
