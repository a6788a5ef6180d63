package layout

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// lookup is the part of an extent of a victim that lies in one page of the map. A step of a
// collection has half a million of them.
type lookup struct {
	of           *member
	page, extent uint32
}

// member is a victim in its group.
type member struct {
	group  *Group
	victim int
}

// findLiving adds the blocks to which a map leads to the groups.
func (m *Merge) findLiving(all []Group, tree []format.Ref, some int, pages Pages) error {
	looks := m.lookups(all)
	slices.SortFunc(looks, func(a, b lookup) int {
		m.step()
		return cmp.Compare(a.page, b.page)
	})
	for len(looks) > 0 {
		numbers, refs := nextPages(looks, tree, some)
		read, err := pages(refs)
		if err != nil {
			return err
		}
		for i, number := range numbers {
			for ; len(looks) > 0 && looks[0].page == number; looks = looks[1:] {
				looks[0].check(read[i])
				m.step()
			}
		}
	}
	return nil
}

// lookups cuts the victims' extents at the borders of pages. It spares the victims without a directory.
func (m *Merge) lookups(all []Group) []lookup {
	var members []member
	extents := 0
	for i := range all {
		for j := range all[i].Victims {
			v := &all[i].Victims[j]
			if v.spared = v.Directory == nil; !v.spared {
				members, extents = append(members, member{&all[i], j}), extents+len(v.Directory.Extents)
			}
		}
	}
	looks := make([]lookup, 0, extents+extents/16) // some cross a border
	for i := range members {
		of := &members[i]
		for j, e := range of.group.Victims[of.victim].Directory.Extents {
			for page := e.Place / format.PageRefs; e.Ref.Stored() && page*format.PageRefs < e.End(); page++ {
				looks = append(looks, lookup{of, uint32(page), uint32(j)})
			}
			m.step()
		}
	}
	return looks
}

// nextPages returns the first pages that sorted lookups need, up to some.
func nextPages(looks []lookup, tree []format.Ref, some int) (numbers []uint32, refs []format.Ref) {
	for i, l := range looks {
		if i > 0 && l.page == looks[i-1].page {
			continue
		}
		if len(refs) == some {
			break
		}
		ref := format.Hole // of a place that the disk had when it was larger
		if int(l.page) < len(tree) {
			ref = tree[l.page]
		}
		numbers, refs = append(numbers, l.page), append(refs, ref)
	}
	return numbers, refs
}

// check notes which blocks a page of the map leads to.
func (l *lookup) check(page *format.Page) {
	g, first := l.of.group, uint64(l.page)*format.PageRefs
	v := &g.Victims[l.of.victim]
	e := &v.Directory.Extents[l.extent]
	for place := max(e.Place, first); place < min(e.End(), first+format.PageRefs); place++ {
		switch i := place - e.Place; page[place-first] {
		case e.Ref.Plus(i):
			if g.Living == nil {
				g.Living = make([]Living, 0, g.alive)
			}
			g.Living = append(g.Living, Living{place, e.Ref.Plus(i), l.of.victim, e.Index + uint32(i)})
		case format.Damaged: // it may be this block that the lost page named
			v.spared = true
		}
	}
}
