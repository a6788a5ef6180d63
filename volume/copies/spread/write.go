package spread

import (
	"context"
	"errors"
	"slices"

	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
)

// maxAttempts is how many parts one PUT tries.
const maxAttempts = 3

// Put implements [objects.Store].
func (s *Store) Put(ctx context.Context, name string, b []byte) error {
	return s.PutByRecipe(ctx, name, b, nil)
}

// PutByRecipe implements [objects.ByRecipe].
func (s *Store) PutByRecipe(ctx context.Context, name string, b, recipe []byte) (err error) {
	n, _ := format.ParseName(name)
	if !parts.IsData(n) {
		return s.first.PutByRecipe(ctx, name, b, recipe)
	}
	var failed []*part
	for len(failed) < maxAttempts {
		var p *part
		if stage, ok := format.StageOf(recipe, n.Volume); ok && len(failed) == 0 {
			p = s.own.holder(stage)
		}
		if p == nil {
			p = s.grower.choose(ctx, len(b), failed)
		}
		if p == nil {
			break
		}
		s.own.index.note(n, entry{slot: p.slot, size: uint32(len(b))})
		if err = p.PutByRecipe(ctx, name, b, recipe); err == nil {
			p.saw(n, int64(len(b)))
			s.own.index.prefer(n, p.slot)
			return nil
		}
		if failed = append(failed, p); ctx.Err() != nil {
			break
		}
	}
	return err
}

// NewStage implements [staging.Store].
func (s *Store) NewStage(n format.Name, blocks int) staging.Stage {
	p := s.grower.forStage(s.ctx)
	if p == nil {
		return nil
	}
	write := p.NewStage(n, blocks)
	if write == nil {
		return nil
	}
	s.own.index.note(n, entry{slot: p.slot, size: uint32(blocks * format.BlockSize)})
	return func(ctx context.Context, piece staging.Piece) error {
		err := write(ctx, piece)
		if err == nil {
			p.saw(n, 0)
		}
		return err
	}
}

// Delete implements [objects.Store].
func (s *Store) Delete(ctx context.Context, name string) error {
	n, _ := format.ParseName(name)
	from := s.own.all()[:1]
	if s.familyOf(n) == s.own {
		if from = s.own.likely(ctx, n); len(from) == 0 {
			from = s.own.all()
		}
	}
	var errs []error
	for _, p := range from {
		errs = append(errs, p.Delete(ctx, name))
	}
	err := errors.Join(errs...)
	if err == nil && n.Volume == s.opts.Volume {
		s.own.index.forget(n)
	}
	return err
}

// Room implements [objects.Roomy]: that of the part with the most room.
func (s *Store) Room() (left, size uint64, err error) {
	for _, p := range s.own.all() {
		if l := p.Load(); l.Size > 0 && (size == 0 || l.Free > left) {
			left, size = l.Free, l.Size
		}
	}
	return left, size, nil
}

// IsDegraded reports whether any part is; see [parts.Load].
func (s *Store) IsDegraded() bool {
	return slices.ContainsFunc(s.own.all(), func(p *part) bool { return p.Load().Degraded })
}

// IsTight reports whether a copy of any part is on a tight disk.
func (s *Store) IsTight() bool {
	return slices.ContainsFunc(s.own.all(), func(p *part) bool { return p.Load().Tight })
}
