package volume

import (
	"context"
	"slices"

	"github.com/gravenio/graven/volume/internal/layout"
)

// IsCurrent reports whether the disk is unchanged since the snapshot was taken. A block that was
// rewritten with the same data counts as changed. Nothing may use the disk meanwhile.
func (s *Snapshot) IsCurrent(ctx context.Context) (bool, error) {
	if err := s.v.settleAll(background(ctx)); err != nil || s.v.Size() != s.Size() {
		return false, err
	}
	for {
		s.v.state.mu.Lock()
		pieces, top := s.v.state.layout.Locate(nil, 0, s.Size()/block)
		s.v.state.mu.Unlock()
		if slices.ContainsFunc(pieces, func(p layout.Piece) bool { return p.From != layout.FromMap }) {
			return false, nil // this piece is newer than the snapshot's checkpoint
		}
		same, err := s.isSame(ctx, &Snapshot{v: s.v, tree: top})
		if s.v.state.top() == top { // otherwise the pages may have been deleted meanwhile
			return same, err
		}
	}
}

// isSame reports whether two maps of the same size have the same blocks.
func (s *Snapshot) isSame(ctx context.Context, other *Snapshot) (same bool, err error) {
	same = true
	visit := func(_, _ uint64, changed bool) bool {
		same = same && !changed
		return same
	}
	for first, end := uint64(0), s.Size()/block; first < end && same && err == nil; first += allocationStep {
		_, _, err = s.compare(ctx, other, first, min(allocationStep, end-first), visit)
	}
	return same, err
}
