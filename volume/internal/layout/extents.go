package layout

import "github.com/tidwall/btree"

// location says where consecutive blocks are. Plus returns the location of the nth block after the first, and Empty
// reports whether they are zeroes.
type location[L any] interface {
	comparable
	Plus(n uint64) L
	Empty() bool
}

// extents maps blocks of the disk to locations. The zero value is empty.
type extents[L location[L]] struct {
	tree btree.Map[uint64, run[L]] // by the first place; runs don't overlap
	data uint64                    // blocks that are not empty

	blocks uint64 // all
}

// run is a number of consecutive blocks.
type run[L location[L]] struct {
	blocks uint64
	at     L
}

func (m *extents[L]) len() int { return m.tree.Len() }

func (m *extents[L]) put(place uint64, r run[L]) {
	m.tree.Set(place, r)
	m.count(r)
}

// count notes a run that was added to the tree.
func (m *extents[L]) count(r run[L]) {
	m.blocks += r.blocks
	if !r.at.Empty() {
		m.data += r.blocks
	}
}

func (m *extents[L]) remove(place uint64, r run[L]) {
	m.tree.Delete(place)
	m.blocks -= r.blocks
	if !r.at.Empty() {
		m.data -= r.blocks
	}
}

// set replaces the locations of a range.
func (m *extents[L]) set(place, blocks uint64, at L) {
	m.replace(place, blocks, func(L) bool { return true })
	m.put(place, run[L]{blocks, at})
}

// replace removes the parts of a range whose locations are to go.
func (m *extents[L]) replace(place, blocks uint64, gone func(L) bool) {
	type part struct {
		place uint64
		run[L]
	}
	found, end := make([]part, 0, 4), place+blocks
	m.tree.Descend(end, func(p uint64, r run[L]) bool { // one search, where overlapping needs two
		if p < end && p+r.blocks > place && gone(r.at) {
			found = append(found, part{p, r})
		}
		return p > place
	})
	for _, f := range found {
		m.remove(f.place, f.run)
		if f.place < place {
			m.put(f.place, run[L]{place - f.place, f.at})
		}
		if fend := f.place + f.blocks; fend > end {
			m.put(end, run[L]{fend - end, f.at.Plus(end - f.place)})
		}
	}
}

// overlapping visits the runs that overlap a range, in their order, until f returns false.
func (m *extents[L]) overlapping(place, blocks uint64, f func(place uint64, r run[L]) bool) {
	from := place
	m.tree.Descend(place, func(p uint64, r run[L]) bool {
		if p+r.blocks > place {
			from = p
		}
		return false
	})
	m.tree.Ascend(from, func(p uint64, r run[L]) bool {
		return p < place+blocks && f(p, r)
	})
}

// visit covers a range with calls of f, in the order of the places: known is false where the map has
// nothing.
func (m *extents[L]) visit(place, blocks uint64, f func(place, blocks uint64, at L, known bool)) {
	var none L
	end := place + blocks
	m.overlapping(place, blocks, func(p uint64, r run[L]) bool {
		if p > place {
			f(place, p-place, none, false)
			place = p
		}
		n := min(p+r.blocks, end) - place
		f(place, n, r.at.Plus(place-p), true)
		place += n
		return true
	})
	if place < end {
		f(place, end-place, none, false)
	}
}

// all visits everything in the order of the places.
func (m *extents[L]) all(f func(place, blocks uint64, at L) bool) {
	m.tree.Scan(func(p uint64, r run[L]) bool { return f(p, r.blocks, r.at) })
}
