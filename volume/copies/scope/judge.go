package scope

import (
	"context"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// verdict says whether a snapshot needs an object.
type verdict int

const (
	needless verdict = iota
	perhaps          // it is from before the snapshot, and the copy lacks what says more
	needed
)

func neededIf(ok bool) verdict {
	if ok {
		return needed
	}
	return needless
}

// judge finds out whether a snapshot needs an object, and which of its blocks the snapshot does not need.
func (g *Guard) judge(ctx context.Context, store Objects, t *tree, name format.Name) (verdict, *format.Mask, error) {
	switch {
	case name.Volume != t.volume, name.Kind == format.KindStage:
		return needless, nil, nil
	case slices.Contains(lookup.Kinds, name.Kind):
		return neededIf(name.Number == t.Checkpoint), nil, nil
	case name.Kind != format.KindMerged && !t.had(name):
		return needless, nil, nil
	case name.Kind == format.KindPages:
		return t.hasPagesIn(name.Number.Number), nil, nil
	}
	var trailer format.Trailer
	var extents []format.Extent
	tail, err := store.Tail(ctx, name.String(), format.MaxTail)
	if err == nil {
		trailer, extents, err = format.DecodeTail(tail, name)
	}
	switch {
	case lookup.IsLost(err, unusable) && name.Kind == format.KindMerged: // its blocks can be read without the directory
		v, err := g.judgeByTable(ctx, store, t, name)
		return min(v, perhaps), nil, err
	case lookup.IsLost(err, unusable):
		return perhaps, nil, nil
	case err != nil:
		return needless, nil, err
	case slices.ContainsFunc(extents, func(e format.Extent) bool { return e.Ref.Number() > t.LastSegment }):
		return needless, nil, nil
	}
	return t.leadsTo(ctx, store, trailer, extents)
}

// had reports whether a segment, or an object of pages, existed when the snapshot was taken. The number of a merged object does not say that of
// its blocks.
func (t *tree) had(name format.Name) bool {
	first, last := format.SegmentRef(name.Number.Number, 0), t.LastSegment
	if name.Kind == format.KindPages {
		first, last = format.PageRef(name.Number.Number, 0), t.LastObject
	}
	if name.Number.Number > last || t.top == nil {
		return name.Number.Number <= last
	}
	o, ok := layout.Find(t.top, first) // a crashed gateway may have left later blocks under the same number
	return ok && o.Name == name
}

// hasPagesIn says whether the map has a page in the object with this number.
func (t *tree) hasPagesIn(number uint64) verdict {
	if t.top == nil {
		return perhaps
	}
	return neededIf(slices.ContainsFunc(t.top.Pages, func(ref format.Ref) bool { return ref.Stored() && ref.Number() == number }))
}

// leadsTo says whether the map leads to a block of an object, and masks the blocks to which it certainly does not.
func (t *tree) leadsTo(
	ctx context.Context, store Objects, trailer format.Trailer, extents []format.Extent,
) (verdict, *format.Mask, error) {
	if t.top == nil {
		return perhaps, nil, nil
	}
	var isNeeded, inDoubt bool
	var failed error
	pages := map[uint64]*format.Page{} // nil for a page that is not known
	mask := format.NewMask(trailer, extents, func(b format.Block) bool {
		number := b.Place / format.PageRefs
		if number >= uint64(len(t.top.Pages)) || t.top.Pages[number].Empty() {
			return true
		}
		page, isRead := pages[number]
		if !isRead && failed == nil {
			var err error
			if page, err = t.page(ctx, store, number); lookup.IsLost(err, unusable) {
				inDoubt = true
			} else {
				failed = err
			}
			pages[number] = page
		}
		if page == nil {
			return false
		}
		leads := page[b.Place%format.PageRefs] == b.Ref
		isNeeded = isNeeded || leads
		return !leads
	})
	if inDoubt {
		return perhaps, mask, failed
	}
	return neededIf(isNeeded), mask, failed
}

// page reads a page of the map. It returns nil for one that can't lead to the volume's objects: a hole, or a page of the volume's own origin.
func (t *tree) page(ctx context.Context, store Objects, number uint64) (*format.Page, error) {
	if number >= uint64(len(t.top.Pages)) || !t.top.Pages[number].Stored() {
		return nil, nil //nolint:nilnil // there is no such page
	}
	ref := t.top.Pages[number]
	o, ok := layout.Find(t.top, ref)
	if !ok || o.Volume != t.volume {
		return nil, nil //nolint:nilnil // the same
	}
	if ref.Block() >= o.Blocks {
		return nil, format.ErrCorrupt
	}
	b := make([]byte, format.BlockBytes(o.Version))
	if err := store.Get(ctx, o.String(), o.Offset(ref.Block()), b); err != nil {
		return nil, err
	}
	sum, err := sumOf(ctx, store, &o, ref, b)
	if err != nil {
		return nil, err
	}
	if format.Sum(b, ref) != sum {
		return nil, format.ErrCorrupt
	}
	page := new(format.Page)
	if err := page.Decode(b); err != nil {
		return nil, err
	}
	return page, nil
}

// sumOf returns the checksum that an object has for a block, which is given as it is stored.
func sumOf(ctx context.Context, store Objects, o *layout.Object, ref format.Ref, stored []byte) (uint32, error) {
	if o.Version != format.Version2 {
		return format.StoredSum(stored), nil
	}
	b := make([]byte, format.FrontSize(o.Version, o.Kind, o.Blocks))
	if err := store.Get(ctx, o.String(), 0, b); err != nil {
		return 0, err
	}
	return format.DecodeFront(b, o.Kind, o.Blocks).Sums[ref.Block()], nil
}

// judgeByTable is for a merged object without a directory: the newest table says on which side of the snapshot it is.
func (g *Guard) judgeByTable(ctx context.Context, store Objects, t *tree, name format.Name) (verdict, error) {
	if err := g.takeTurn(ctx); err != nil {
		return needless, err
	}
	defer g.endTurn()
	top, err := newest(ctx, store, t.volume)
	if err != nil {
		return needless, err
	}
	return neededIf(slices.ContainsFunc(top.Objects, func(e format.Object) bool {
		return e.Merged && e.First.Number() <= t.LastSegment && e.Number == name.Number.Number && top.Authors[e.Author] == format.Author{Volume: name.Volume, Term: name.Term}
	})), nil
}
