package volume

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// survey finds the shared objects that a clone needs. It reads the oldest map: that of the oldest
// snapshot in the table, or else that of the disk.
//
// Checkpoints continue meanwhile, so each step uses the map that is the oldest at that moment. For
// its part of the disk, that map has every shared block that any later map can have.
type survey struct {
	checkpointIO
	pace *rate.Limiter
	live blockSet // all blocks that the maps had; see [flattener.live]

	snapshot format.Number // the checkpoint of the snapshot that was read last
	tree     []format.Ref  // its map
}

// run returns the number of needed blocks of each shared object; see [layout.CountShared].
func (s *survey) run(ctx context.Context) (map[format.Ref]int, error) {
	needed := map[format.Ref]int{}
	for next, more := 0, true; more; {
		top := s.state.top()
		refs, end, err := s.step(ctx, top, next)
		var pages []*format.Page
		if err == nil {
			pages, err = s.reader.manyPages(&request{Context: ctx, top: top, uncached: true}, refs)
		}
		// A newer checkpoint may have dropped the pages, or the snapshot.
		if errors.Is(err, errMoved) || errors.Is(err, ErrDamaged) && s.state.top() != top {
			continue
		}
		if err != nil {
			return nil, err
		}
		layout.CountShared(needed, s.state.id, top, refs)
		for _, page := range pages {
			layout.CountShared(needed, s.state.id, top, page[:])
			s.live.add(page[:])
		}
		if err := awaitPace(ctx, s.pace, len(refs)*block); err != nil {
			return nil, err
		}
		next, more = end, len(refs) > 0
	}
	return needed, nil
}

// step returns the next stored pages of the oldest map, from the page with the number from on, and
// the number of the page after them.
func (s *survey) step(ctx context.Context, top *format.Checkpoint, from int) (refs []format.Ref, end int, err error) {
	tree, err := s.oldest(ctx, top)
	if err != nil {
		return nil, 0, err
	}
	for end = from; end < len(tree) && len(refs) < mergeStep; end++ {
		if tree[end].Stored() {
			refs = append(refs, tree[end])
		}
	}
	return refs, end, nil
}

// oldest returns the oldest map of a checkpoint. It does not use reader.treeOf, which would report
// a snapshot as damaged that a newer checkpoint has just removed.
func (s *survey) oldest(ctx context.Context, top *format.Checkpoint) ([]format.Ref, error) {
	if len(top.Snapshots) == 0 {
		return top.Pages, nil
	}
	if first := &top.Snapshots[0]; first.Checkpoint != s.snapshot {
		t, _, err := s.reader.store.readMapOrCopy(ctx, s.state.id, first.Checkpoint, 0)
		if err != nil {
			return nil, fmt.Errorf("the map of snapshot %s: %w", first.Name, err)
		}
		s.snapshot, s.tree = first.Checkpoint, t.Pages
	}
	return s.tree, nil
}

// blockSet has one bit for each block of a segment, by the segment's number.
type blockSet map[uint64][]uint64

func (s blockSet) add(refs []format.Ref) {
	for _, ref := range refs {
		if !ref.Stored() {
			continue
		}
		bits, word := s[ref.Number()], ref.Block()/64
		if word >= len(bits) {
			bits = append(bits, make([]uint64, word+1-len(bits))...)
			s[ref.Number()] = bits
		}
		bits[word] |= 1 << (ref.Block() % 64)
	}
}

// lacks reports whether a block of the disk is not in the set.
func (s blockSet) lacks(b format.Block) bool {
	bits, word := s[b.Ref.Number()], b.Ref.Block()/64
	return word >= len(bits) || bits[word]&(1<<(b.Ref.Block()%64)) == 0
}
