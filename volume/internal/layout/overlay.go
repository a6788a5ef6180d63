package layout

import "github.com/gravenio/graven/volume/format"

// An open finds up to some million extents in the segments behind the checkpoint. To put them into a tree one by one takes several microseconds
// each, since each is at another place of the memory. But those of a segment are sorted, so segments are merged like the runs of a merge sort.

// overlay returns what consecutive segments hold together, in the order of the places. Where they overlap, the later one counts.
func overlay(segments []Directory) []refPiece {
	if len(segments) > 1 {
		half := len(segments) / 2
		return cover(overlay(segments[:half]), overlay(segments[half:]))
	}
	var all []refPiece
	for _, s := range segments {
		if s.Unordered {
			return sorted(s.Extents)
		}
		all = make([]refPiece, len(s.Extents))
		for i, e := range s.Extents {
			all[i] = refPiece{e.Place, uint64(e.Blocks), e.Ref}
		}
	}
	return all
}

// sorted returns what the extents of an unordered segment hold together.
func sorted(es []format.Extent) (all []refPiece) {
	var m extents[format.Ref]
	for _, e := range es {
		m.set(e.Place, uint64(e.Blocks), e.Ref)
	}
	m.all(func(place, blocks uint64, ref format.Ref) bool {
		all = append(all, refPiece{place, blocks, ref})
		return true
	})
	return all
}

// cover returns the newer pieces, and what they leave of the older ones, which it changes.
func cover(older, newer []refPiece) []refPiece {
	all := make([]refPiece, 0, len(older)+len(newer))
	for _, n := range newer {
		end := n.place + n.blocks
		for len(older) > 0 && older[0].place < end {
			o := &older[0]
			if o.place < n.place {
				all = append(all, refPiece{o.place, min(o.blocks, n.place-o.place), o.ref})
			}
			if o.place+o.blocks > end {
				*o = refPiece{end, o.place + o.blocks - end, o.ref.Plus(end - o.place)}
				break
			}
			older = older[1:]
		}
		all = append(all, n)
	}
	return append(all, older...)
}

// load fills an empty layer with what segments hold.
func (y *layer) load(segments []Directory) {
	for _, p := range overlay(segments) {
		r := run[format.Ref]{p.blocks, p.ref}
		y.tree.Load(p.place, r)
		y.count(r)
	}
}
