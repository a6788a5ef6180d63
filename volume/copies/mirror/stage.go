package mirror

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
)

var _ staging.Store = (*Store)(nil)

// NewStage is for this module's gateways. It returns a stage that all copies get, or nil unless they are complete
// and available. The stage ends with the next change of the set, so that a rebuild never copies a stage that still grows.
func (s *Store) NewStage(n format.Name, blocks int) staging.Stage {
	number, all := s.registry.stageHolders()
	if all == nil {
		return nil
	}
	check := func() error {
		if now, holders := s.registry.stageHolders(); now != number || !slices.Equal(holders, all) {
			return staging.ErrEnded
		}
		return nil
	}
	name := n.String()
	return func(ctx context.Context, p staging.Piece) error {
		if err := check(); err != nil {
			return err
		}
		g, ctx := errgroup.WithContext(ctx)
		for _, m := range all {
			g.Go(func() error {
				return m.do(ctx, func(ctx context.Context, c *copies.Client) error { return c.PutPiece(ctx, name, blocks, p) })
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
		return check() // a copy that was added meanwhile may have got the stage without this piece
	}
}

// mendStage returns what a copy gets of a stage. It fails while the volume is being opened: the bytes may be damaged,
// and the open would give up their blocks if each copy had them.
func (b *rebuilder) mendStage(ctx context.Context, n format.Name, stage []byte) ([]byte, error) {
	needed, err := b.requirements.current(ctx)
	if err != nil {
		return nil, err
	}
	return needed.Mended(n, stage), nil
}

// owesStage reports whether an object is a stage that the copy must have.
func (m *member) owesStage(text string) bool {
	n, _ := format.ParseName(text)
	part := m.options.Part
	return n.Kind == format.KindStage && m.registered().Complete && (part == nil || part.Claims(n))
}

// stageHolders returns the number of the set, and its copies if they can take a stage.
func (r *registry) stageHolders() (number uint64, all []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	record := r.set.Record()
	if !r.begun || !r.set.MayStage() {
		return record.Number, nil
	}
	for _, c := range record.Copies {
		m := r.members[c.ID]
		if !m.answers() {
			return record.Number, nil
		}
		all = append(all, m)
	}
	return record.Number, all
}
