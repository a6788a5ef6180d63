package volume

import (
	"context"
	"slices"

	"github.com/gravenio/graven/volume/layout"
)

// IsCurrent reports whether the disk is still what it was when the snapshot was taken. It returns false also when blocks were only written again
// with the same data. Nothing may use the disk meanwhile.
func (s *Snapshot) IsCurrent(ctx context.Context) (bool, error) {
	if err := s.v.settleAll(background(ctx)); err != nil || s.v.Size() != s.Size() {
		return false, err
	}
	for {
		s.v.state.mu.Lock()
		pieces, top := s.v.state.layout.Locate(nil, 0, s.Size()/block)
		s.v.state.mu.Unlock()
		if slices.ContainsFunc(pieces, func(p layout.Piece) bool { return p.From != layout.FromMap }) {
			return false, nil // the snapshot has a checkpoint, so this is newer
		}
		same, err := s.isSame(ctx, &Snapshot{v: s.v, tree: top})
		if s.v.state.top() == top { // else pages that were read may have been deleted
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
