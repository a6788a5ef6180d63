package spread

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

// surveyPatience is how long a read waits for listings before it asks the parts one by one.
const surveyPatience = 2 * time.Second

// isFinal reports whether all copies of a part have answered that they lack an object, or can't read it.
func isFinal(err error) bool {
	return slices.ContainsFunc([]error{objects.ErrNotExist, objects.ErrShort, objects.ErrUnreadable, objects.ErrRefused}, func(kind error) bool { return errors.Is(err, kind) })
}

// Get implements [objects.Store].
func (s *Store) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.read(ctx, name, func(from *mirror.Store) error { return from.Get(ctx, name, off, p) })
}

// Tail implements [objects.Store].
func (s *Store) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = s.read(ctx, name, func(from *mirror.Store) (err error) {
		b, err = from.Tail(ctx, name, most)
		return err
	})
	return b, err
}

// read calls f with the parts that may have an object, until f succeeds.
func (s *Store) read(ctx context.Context, text string, f func(*mirror.Store) error) error {
	n, _ := format.ParseName(text)
	for reloaded := false; ; {
		version := s.directory.version(n.Volume)
		err := s.search(ctx, n, f)
		switch {
		case err == nil, ctx.Err() != nil:
			return err
		case !isFinal(err):
			if _, recent := s.directory.newest(); reloaded || recent || s.hooks.Load() != nil || s.first.Reload(ctx) != nil {
				return err
			}
			reloaded = true // nothing else tells a mere reader that copies have moved
		case !parts.IsData(n):
			return err
		default:
			if doubt := s.directory.confirm(ctx, n.Volume, version); !errors.Is(doubt, objects.ErrLeft) {
				return cmp.Or(doubt, err)
			}
		}
	}
}

// search asks the likely parts first. It asks all parts only if these have answered, because each miss makes an agent audit its copy.
func (s *Store) search(ctx context.Context, n format.Name, f func(*mirror.Store) error) error {
	family := s.familyOf(n)
	if family == nil {
		return f(s.first)
	}
	var asked []*part
	var final, unavailable error
	ask := func(p *part) bool {
		if p == nil || slices.Contains(asked, p) {
			return false
		}
		switch err := f(p.Store); {
		case err == nil:
			return true
		case !isFinal(err):
			unavailable = err
		case final == nil || !errors.Is(err, objects.ErrNotExist):
			final = err
		}
		asked = append(asked, p)
		return false
	}
	if ask(family.holder(n)) {
		return nil
	}
	for _, some := range [][]*part{family.likely(ctx, n), family.all()} {
		if i := slices.IndexFunc(some, ask); i >= 0 {
			some[i].saw(n, 0)
			family.index.prefer(n, some[i].slot)
			return nil
		}
		if unavailable != nil {
			return unavailable
		}
	}
	return final
}

// likely returns the parts that are known to have an object, and then those that could not be listed.
func (f *family) likely(ctx context.Context, n format.Name) []*part {
	ctx, cancel := context.WithTimeout(ctx, surveyPatience)
	defer cancel()
	f.survey(ctx, func() bool { return f.holder(n) != nil })
	unlisted := f.unlisted() // first, or a part that is listed just now would be in neither list
	return append(f.holders(n, true), unlisted...)
}

// familyOf returns nil if only a first part can have an object.
func (s *Store) familyOf(n format.Name) *family {
	if f := s.directory.family(n.Volume); f != nil && parts.IsData(n) && f.isSpread() {
		return f
	}
	return nil
}

// storeOf returns the part that most likely has an object, or nil if the index does not say.
func (s *Store) storeOf(n format.Name) *mirror.Store {
	f := s.familyOf(n)
	if f == nil {
		return s.first
	}
	if p := f.holder(n); p != nil {
		return p.Store
	}
	return nil
}

// Gather implements [gather.Store].
func (s *Store) Gather(ctx context.Context, ranges []*gather.Part) {
	s.first.GatherFrom(ctx, ranges, s.storeOf)
}

// GetNow implements [objects.Quick].
func (s *Store) GetNow(name string, off int64, p []byte) bool {
	return s.Fetch(name, off, p) == objects.Done
}

// Fetch implements [objects.Fetcher].
func (s *Store) Fetch(name string, off int64, p []byte) objects.Fetched {
	if from := s.storeByName(name); from != nil {
		return from.Fetch(name, off, p)
	}
	return objects.NotBegun
}

// Direct implements [direct.Store].
func (s *Store) Direct(name string, off int64, n int) *direct.File {
	if from := s.storeByName(name); from != nil {
		return from.Direct(name, off, n)
	}
	return nil
}

// storeByName is storeOf for a name that is parsed only if the volume has several parts.
func (s *Store) storeByName(name string) *mirror.Store {
	if !s.directory.spread.Load() {
		return s.first
	}
	n, _ := format.ParseName(name)
	return s.storeOf(n)
}

// List implements [objects.Store].
func (s *Store) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	text, kind, _ := strings.Cut(prefix, "/")
	f := s.own
	if volume, ok := format.ParseID(text); ok {
		f = s.directory.family(volume)
	}
	if f == nil || !f.isSpread() || kind != "" && !parts.IsData(format.Name{Kind: format.Kind(kind[0])}) {
		return s.first.List(ctx, prefix, visit)
	}
	visited := map[key]bool{}
	for _, p := range f.all() {
		err := p.List(ctx, prefix, func(name string, size int64) error {
			if n, ok := format.ParseName(name); ok {
				if p.saw(n, size); visited[keyOf(n)] {
					return nil
				}
				visited[keyOf(n)] = true
			}
			return visit(name, size)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
