package layout

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

const (
	// manySmall is how many neighbours are merged though all their blocks are alive: a guest that writes little leaves a small segment
	// every half minute.
	manySmall = 16
	// mostVictims is how many objects are looked at in one step of a collection.
	mostVictims = 256
)

// summary is what the table of a checkpoint says. It counts space in pages: a block takes one unless it is compressed.
type summary struct {
	used    uint64 // blocks of the disk that hold data
	dead    uint64 // pages that neither the disk nor a snapshot needs
	deleted uint64 // pages that only deleted snapshots need

	size                 // of the volume's own objects with blocks of the disk
	toCompress, toExpand Unconverted

	roomy, tight yield // of a collection in such a store

	frees []uint64 // by snapshot: pages that its deletion frees
}

// yield is what a collection would free.
type yield struct {
	sparse uint64 // pages of the dead blocks in the groups that it would merge
	unsure uint64 // those of sparse that a clone may pin
}

func yieldOf(all []Group, held int) (y yield) {
	for _, g := range all {
		if y.sparse += g.dead; g.Tree < held && g.alive > 0 {
			y.unsure += g.dead
		}
	}
	return y
}

// usedBlocks returns how many blocks of the disk hold data.
func usedBlocks(top *format.Checkpoint) (n uint64) {
	if len(top.Snapshots) > 0 || top.Shares || top.Used > 0 {
		return top.Used
	}
	for i := range top.Objects {
		if top.Objects[i].First.Kind() == format.KindSegment {
			n += uint64(top.Objects[i].Alive)
		}
	}
	return n
}

func summarize(top *format.Checkpoint, o *Options, spared map[format.Ref]int64) (s summary) {
	s.used = usedBlocks(top)
	held, foreign := heldTrees(top), o.foreignEntries(top)
	for i := range top.Snapshots {
		s.frees = append(s.frees, sizeOfTree(top, i).asStored(freedBy(top, i, held, foreign)))
		if top.Snapshots[i].Deleted {
			s.deleted += s.frees[i]
		}
	}
	for i := range top.Objects {
		if e := &top.Objects[i]; e.First.Kind() == format.KindSegment && !o.isForeign(top, e) {
			s.dead += deadPages(e)
			s.add(e)
		}
	}
	s.toCompress, s.toExpand = unconverted(top, o, true, spared), unconverted(top, o, false, spared)
	s.roomy = yieldOf(groups(top, o, roomyBelow, spared), held)
	s.tight = yieldOf(groups(top, o, tightBelow, spared), held)
	return s
}

// Group is neighbours in the table that are merged into one object, or deleted if nothing in them is alive.
type Group struct {
	Victims       []Victim // see [Merge.Open]
	Living        []Living // in the order of references; see [Merge.FindIn]
	Tree          int      // the snapshot whose map says what is alive, as its index in the checkpoint; after the last one, the new map
	at, n         int      // in the table
	alive, blocks int      // as the table counts them
	dead          uint64   // pages that the dead blocks take
	pins          int      // snapshots with clones of which it is not known whether they need what is alive
}

// Victim is an object that is collected.
type Victim struct {
	Object
	Directory *Directory // the caller reads it; nil if it can't be read, which spares the object
	first     format.Ref
	examined  bool
	spared    bool
	pinned    bool // that is why
}

// Living is a block that the map leads to.
type Living struct {
	Place  uint64
	Ref    format.Ref
	Victim int    // its index in the group
	Index  uint32 // of the block in that object
}

// newGroup returns the group of n entries.
func newGroup(top *format.Checkpoint, tree, at, n int) Group {
	g := Group{Tree: tree, at: at, n: n}
	for _, e := range top.Objects[at : at+n] {
		g.alive, g.blocks, g.dead = g.alive+int(e.Alive), g.blocks+int(e.Blocks), g.dead+deadPages(&e)
	}
	return g
}

// groups returns what is worth merging: objects of which nothing is alive, or, without such, those that hold little.
// No group crosses a snapshot: in each, one map says what is alive.
func groups(top *format.Checkpoint, o *Options, below int, spared map[format.Ref]int64) (all []Group) {
	visit := func(pinned bool, count func(entries []format.Object) int) {
		i := o.foreignEntries(top)
		for tree := range len(top.Snapshots) + 1 {
			end := entriesUpto(top, tree)
			if !pinned && tree < len(top.Snapshots) && len(top.Snapshots[tree].Holders) > 0 {
				i = max(i, end)
			}
			for i < end {
				g := newGroup(top, tree, i, count(top.Objects[i:min(end, i+mostVictims)]))
				if g.n > 0 {
					all = append(all, g)
				}
				i += max(1, g.n)
			}
		}
	}
	visit(true, func(entries []format.Object) int {
		n := slices.IndexFunc(entries, func(o format.Object) bool {
			return o.Alive > 0 || (spared[o.First] > 0 && spared[o.First] != whileHeld)
		})
		if n < 0 {
			return len(entries)
		}
		return n
	})
	if len(all) == 0 {
		visit(false, func(entries []format.Object) int { return sparseAt(entries, o.SegmentBlocks, below, spared) })
	}
	return all
}

// sparseAt returns how many entries from the first one on are worth merging into one object. Large ones that hold much stay as they are.
func sparseAt(entries []format.Object, most, below int, spared map[format.Ref]int64) int {
	n, alive, blocks := 0, 0, 0
	for ; n < len(entries); n++ {
		a, b := int(entries[n].Alive), int(entries[n].Blocks)
		if a == 0 || alive+a > most || a*100 >= b*below && 2*b >= most || spared[entries[n].First] > 0 {
			break
		}
		alive, blocks = alive+a, blocks+b
	}
	if alive*100 < blocks*below || n >= manySmall {
		return n
	}
	return 0
}

// Sparse returns groups to be merged, those first that free most for what has to be moved. Up to budget blocks are to be moved.
func (m *Merge) Sparse(budget int) []Group {
	all := groups(m.Top, &m.o, m.below, m.spared)
	slices.SortStableFunc(all, func(a, b Group) int {
		return cmp.Compare((b.blocks-b.alive)*(a.alive+1), (a.blocks-a.alive)*(b.alive+1))
	})
	rank := map[int]int{} // so that each snapshot's map is read once: all groups of the best one's tree come next to it
	for i, g := range all {
		if _, ok := rank[g.Tree]; !ok {
			rank[g.Tree] = i
		}
	}
	held := heldTrees(m.Top)
	for tree := range rank {
		if tree < held { // clones may pin all of it
			rank[tree] += len(all)
		}
	}
	slices.SortStableFunc(all, func(a, b Group) int { return cmp.Compare(rank[a.Tree], rank[b.Tree]) })
	for i, g := range all {
		if budget -= g.alive; budget < 0 && g.alive > 0 {
			return all[:i]
		}
	}
	return all
}

// Open names the objects of the first groups, as many as are to be looked at in one step, and returns these groups. They have the same Tree.
func (m *Merge) Open(all []Group) []Group {
	victims := 0
	for i := range all {
		g := &all[i]
		if victims += g.n; i > 0 && (victims > mostVictims || g.Tree != all[0].Tree) {
			return all[:i]
		}
		for j := range m.Top.Objects[g.at : g.at+g.n] {
			e := &m.Top.Objects[g.at+j]
			g.Victims = append(g.Victims, Victim{Object: objectOf(m.Top, e), first: e.First, examined: e.Examined})
		}
	}
	return all
}

// Find is [Merge.FindIn] for the new map. It spares groups for which the map of a snapshot says what is alive.
func (m *Merge) Find(all []Group, some int, pages func([]format.Ref) ([]*format.Page, error)) error {
	for i := range all {
		if all[i].Tree < len(m.Top.Snapshots) {
			all[i].Unknown()
		}
	}
	return m.FindIn(all, m.Top.Pages, some, pages)
}

// FindIn finds out which blocks of the groups are alive: those to which the map leads that is the groups' Tree. Counts in the table are no reason
// to delete. pages returns pages of the map, of which it is asked for some at a time.
func (m *Merge) FindIn(all []Group, tree []format.Ref, some int, pages func([]format.Ref) ([]*format.Page, error)) error {
	if err := m.findLiving(all, tree, some, pages); err != nil {
		return err
	}
	for i := range all {
		m.correct(&all[i])
		slices.SortFunc(all[i].Living, func(a, b Living) int {
			m.step()
			return cmp.Compare(a.Ref, b.Ref)
		})
	}
	return nil
}

// correct has the table count what was found alive.
func (m *Merge) correct(g *Group) {
	g.pins = len(m.Pinning(g))
	alive := make([]uint16, len(g.Victims))
	for _, l := range g.Living {
		alive[l.Victim]++
	}
	for i, v := range g.Victims {
		if !v.spared {
			m.Top.Objects[g.at+i].Alive = alive[i]
		}
	}
}

// Unknown says that the map can't be read that says what is alive.
func (g *Group) Unknown() {
	for i := range g.Victims {
		g.Victims[i].Directory = nil
	}
}

// Movable reports whether a group may be merged. What damage may have hidden stays where it is, what a clone needs, and what the table counts wrongly.
func (g *Group) Movable() bool {
	return len(g.Living) <= format.MaxBlocks && (g.pins <= 0 || len(g.Living) == 0) && !slices.ContainsFunc(g.Victims, func(v Victim) bool { return v.spared })
}

// Spare leaves objects of a group alone for a while: those that can't be merged, or all if it is not known which.
func (m *Merge) Spare(g *Group) {
	all := g.Movable() || g.pins > 0 && len(g.Living) > 0 // else the table counts right from now on
	for _, v := range g.Victims {
		switch {
		case v.pinned:
			m.spared[v.first], m.pinned = whileHeld, true
		case all || v.spared:
			m.spared[v.first] = m.Top.Time
		}
	}
}

// replacement is a group that has been merged.
type replacement struct {
	at, n int
	by    *format.Object // nil if nothing was alive
}

// Replace puts an object of kind m, which has what is alive in a group, in the place of the group. Its number is 0 if nothing is. The table
// changes with [Merge.Settle].
func (m *Merge) Replace(g *Group, number uint64) { m.ReplaceCompressed(g, number, 0) }

// ReplaceCompressed is [Merge.Replace] with an object whose compressed blocks take so many pages. With 0, the object is
// not compressed.
func (m *Merge) ReplaceCompressed(g *Group, number uint64, pages int) {
	r := replacement{at: g.at, n: g.n}
	if number > 0 {
		n := uint16(len(g.Living))
		r.by = &format.Object{First: g.Victims[0].first, Number: number, Author: m.author, Blocks: n, Alive: n, Merged: true, Version: format.Version2}
		r.by.Examined = !slices.ContainsFunc(g.Victims, func(v Victim) bool { return !v.examined })
		if pages > 0 {
			r.by.Version, r.by.Pages = format.CompressedVersion, uint16(pages)
		}
	}
	m.replaced = append(m.replaced, r)
	for _, v := range g.Victims {
		m.Drop(v.Object, v.Directory.Size())
	}
}

// Settle changes the table as Replace has said. Groups from before have no meaning any more.
func (m *Merge) Settle() {
	slices.SortFunc(m.replaced, func(a, b replacement) int { return cmp.Compare(a.at, b.at) })
	old, next := m.Top.Objects, 0
	m.Top.Objects = make([]format.Object, 0, len(old))
	for _, r := range m.replaced {
		m.Top.Objects = append(m.Top.Objects, old[next:r.at]...)
		if r.by != nil {
			m.Top.Objects = append(m.Top.Objects, *r.by)
		}
		next = r.at + r.n
	}
	m.Top.Objects, m.replaced = append(m.Top.Objects, old[next:]...), nil
}

// keptShare is the part of an object of pages that is written again though a snapshot keeps the object: else a few pages that never change would
// keep it for ever, while snapshots come and go.
const keptShare = 8

// SparsePages returns the pages of the map that lie in objects of which less than half is needed. They are to be written again.
func (m *Merge) SparsePages(most int) (numbers []uint64) {
	alive, kept := m.countPages(), uint64(0)
	if n := len(m.Top.Snapshots); n > 0 {
		kept = m.Top.Snapshots[n-1].LastObject
	}
	for i, ref := range m.Top.Pages {
		if !ref.Stored() || len(numbers) >= most {
			continue
		}
		share := 2
		if ref.Number() <= kept {
			share = keptShare
		}
		if o := findEntry(m.Top.Objects, ref); o != nil && share*alive[o.First] < int(o.Blocks) {
			numbers = append(numbers, uint64(i))
		}
	}
	return numbers
}

// countPages returns how many pages are needed of each object of pages.
func (m *Merge) countPages() map[format.Ref]int {
	alive := map[format.Ref]int{}
	for _, ref := range m.Top.Pages {
		if ref.Stored() {
			alive[format.PageRef(ref.Number(), 0)]++
		}
	}
	return alive
}

// Finish takes out of the table what no map needs, and makes the checkpoint complete.
func (m *Merge) Finish() {
	m.finishPages()
	m.finishSnapshots()
	authors, used := m.Top.Authors, map[uint32]uint32{}
	m.Top.Authors = nil
	for i := range m.Top.Objects {
		o := &m.Top.Objects[i]
		n, ok := used[o.Author]
		if !ok {
			n = uint32(len(m.Top.Authors))
			used[o.Author], m.Top.Authors = n, append(m.Top.Authors, authors[o.Author])
		}
		o.Author = n
	}
	m.Top.Shares = slices.ContainsFunc(m.Top.Authors, func(a format.Author) bool { return a.Volume != m.o.Volume })
	if len(m.Top.Snapshots) > 0 || m.Top.Shares {
		m.Top.Used = m.used
	}
	m.Top.CountRuns()
	m.sum = summarize(m.Top, &m.o, m.spared)
}

// finishPages counts how many pages of each object are needed, and takes those out of the table of which none is.
func (m *Merge) finishPages() {
	alive, kept := m.countPages(), uint64(0)
	if n := len(m.Top.Snapshots); n > 0 {
		kept = m.Top.Snapshots[n-1].LastObject // a snapshot's map says what is needed of those up to here
	}
	m.Top.Objects = slices.DeleteFunc(m.Top.Objects, func(o format.Object) bool {
		if o.First.Kind() != format.KindPages || (o.Alive > 0 && o.Number <= kept) || alive[o.First] > 0 {
			return false
		}
		m.Drop(objectOf(m.Top, &o), 0)
		return true
	})
	for i := range m.Top.Objects {
		if o := &m.Top.Objects[i]; o.First.Kind() == format.KindPages && o.Number > kept {
			o.Alive = uint16(alive[o.First])
		}
	}
}
