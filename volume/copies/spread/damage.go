package spread

import (
	"cmp"
	"context"
	"slices"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// Each returns the copies that may have an object, each as a store of its own, the likely copies first.
func (s *Store) Each(text string) (all []objects.Store) {
	n, _ := format.ParseName(text)
	version, f := s.directory.version(n.Volume), s.familyOf(n)
	if f == nil {
		return s.first.Each(text)
	}
	holders := f.holders(n, true)
	others := slices.DeleteFunc(slices.Clone(f.all()), func(p *part) bool { return slices.Contains(holders, p) })
	for _, p := range append(holders, others...) {
		all = append(all, p.Each(text)...)
	}
	return append(all, &unknown{s, n.Volume, version})
}

// unknown stands for the parts that this store may not know. Its reads only fail.
type unknown struct {
	*Store
	volume  format.ID
	version uint64
}

// Get implements [objects.Store].
func (u *unknown) Get(ctx context.Context, _ string, _ int64, _ []byte) error {
	return cmp.Or(u.directory.confirm(ctx, u.volume, u.version), objects.ErrNotExist)
}

// Tail implements [objects.Store].
func (u *unknown) Tail(ctx context.Context, name string, _ int64) ([]byte, error) {
	return nil, u.Get(ctx, name, 0, nil)
}

// Suspect says that some copy has returned wrong bytes of an object; see [mirror.Store.Suspect].
func (s *Store) Suspect(text string) {
	n, _ := format.ParseName(text)
	f := s.familyOf(n)
	if f == nil {
		s.first.Suspect(text)
		return
	}
	for _, p := range f.holders(n, false) {
		if p.Suspect(text); !f.isMaintained() && p.id != partid.First && !p.verifying.Swap(true) {
			s.background(func() {
				defer p.verifying.Store(false)
				p.VerifySuspects(s.ctx)
			})
		}
	}
}

// Complete implements [needs.Inspected].
func (s *Store) Complete(volume format.ID) []needs.Copy { return s.first.Complete(volume) }

// CompleteWith implements [needs.Parted]. Of several parts that have the object, it prefers a part in which that is no stray.
func (s *Store) CompleteWith(ctx context.Context, n format.Name) []needs.Copy {
	f := s.familyOf(n)
	if f == nil {
		return s.first.Complete(n.Volume)
	}
	f.survey(ctx, func() bool { return false })
	holders := f.holders(n, false)
	for i, p := range holders {
		all := p.Complete(n.Volume)
		if i == len(holders)-1 || !slices.ContainsFunc(all, func(c needs.Copy) bool { _, err := c.Read(ctx, n.String()); return err != nil }) {
			return all
		}
	}
	return s.first.Complete(n.Volume)
}

// CopySets implements [needs.Replicated].
func (s *Store) CopySets() (all [][]needs.Copy) {
	for _, p := range s.own.all() {
		all = append(all, p.Complete(s.opts.Volume))
	}
	return all
}
