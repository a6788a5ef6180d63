package scope

import (
	"context"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/layout"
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

// judge finds out whether a snapshot needs an object.
func (g *Guard) judge(ctx context.Context, store Objects, t *tree, name format.Name) (verdict, error) {
	switch {
	case name.Volume != t.volume, name.Kind == format.KindStage:
		return needless, nil
	case slices.Contains(lookup.Kinds, name.Kind):
		return neededIf(name.Number == t.Checkpoint), nil
	case name.Kind != format.KindMerged && !t.had(name):
		return needless, nil
	case name.Kind == format.KindPages:
		return t.hasPagesIn(name.Number.Number), nil
	}
	var extents []format.Extent
	tail, err := store.Tail(ctx, name.String(), format.MaxTail)
	if err == nil {
		_, extents, err = format.DecodeTail(tail, name)
	}
	switch {
	case lookup.IsLost(err, unusable) && name.Kind == format.KindMerged: // its blocks can be read without the directory
		return g.judgeByTable(ctx, store, t, name)
	case lookup.IsLost(err, unusable):
		return perhaps, nil
	case err != nil:
		return needless, err
	case slices.ContainsFunc(extents, func(e format.Extent) bool { return e.Ref.Number() > t.LastSegment }):
		return needless, nil
	}
	return t.leadsTo(ctx, store, extents)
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

// leadsTo says whether the map leads to a block of these extents.
func (t *tree) leadsTo(ctx context.Context, store Objects, extents []format.Extent) (verdict, error) {
	if t.top == nil {
		return perhaps, nil
	}
	least, number := needless, ^uint64(0)
	var page *format.Page
	for _, e := range extents {
		for i := uint64(0); e.Ref.Stored() && i < uint64(e.Blocks); i++ {
			place := e.Place + i
			if place/format.PageRefs != number {
				var err error
				number = place / format.PageRefs
				if page, err = t.page(ctx, store, number); lookup.IsLost(err, unusable) {
					least = perhaps
				} else if err != nil {
					return needless, err
				}
			}
			if page != nil && page[place%format.PageRefs] == e.Ref.Plus(i) {
				return needed, nil
			}
		}
	}
	return least, nil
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
