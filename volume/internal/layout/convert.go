package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// # Conversion
//
// A volume wants its cold objects in one *form*: compressed, or not. A conversion is a collection that merges the
// objects in the other form, even if all their blocks are alive. So it obeys the collector's rules for snapshots and
// deletions. It leaves two kinds of objects as they are, because other volumes' tables name them: those of a clone's
// origin, and those that are not newer than a snapshot with clones.
//
// The collector itself copies blocks as they are stored. It thus never compresses while a guest writes fast, and never
// makes data larger in a full store. An object that it merges from compressed and plain objects is examined again.

// size is how many blocks objects contain, and how many pages these take.
type size struct{ blocks, pages uint64 }

func (s *size) add(e *format.Object) {
	s.blocks, s.pages = s.blocks+uint64(e.Blocks), s.pages+pagesOf(e)
}

// asStored estimates the pages that so many of these blocks take.
func (s size) asStored(blocks uint64) uint64 {
	if s.pages == s.blocks {
		return blocks
	}
	return uint64(float64(blocks) * float64(s.pages) / float64(s.blocks))
}

func pagesOf(e *format.Object) uint64 {
	if e.Version == format.CompressedVersion {
		return uint64(e.Pages)
	}
	return uint64(e.Blocks)
}

// deadPages estimates the pages that an object's dead blocks take.
func deadPages(e *format.Object) uint64 {
	return size{uint64(e.Blocks), pagesOf(e)}.asStored(uint64(e.Blocks - min(e.Alive, e.Blocks)))
}

// sizeOfTree returns the size of the objects that were written between a snapshot and the snapshot before it.
func sizeOfTree(top *format.Checkpoint, tree int) (s size) {
	from := 0
	if tree > 0 {
		from = entriesUpto(top, tree-1)
	}
	for i, end := from, entriesUpto(top, tree); i < end; i++ {
		s.add(&top.Objects[i])
	}
	return s
}

// Unconverted counts the live blocks that lack the wanted form.
type Unconverted struct {
	Waiting uint64 // a conversion will take them
	Held    uint64 // they stay as they are while the volume has clones
	Shared  uint64 // they belong to the volume's origin
	Stuck   uint64 // the last attempt has failed, for example because of damage

	oldest uint64 // the first segment with waiting blocks
}

// lacksForm reports whether a conversion has to look at an entry.
func lacksForm(e *format.Object, compress bool) bool {
	if compress {
		return e.Alive > 0 && !e.Examined
	}
	return e.Alive > 0 && e.Version == format.CompressedVersion
}

// firstConvertible returns the first entry that no other volume's table names.
func firstConvertible(top *format.Checkpoint, o *Options) int {
	if held := heldTrees(top); held > 0 {
		return max(o.foreignEntries(top), entriesUpto(top, held-1))
	}
	return o.foreignEntries(top)
}

func unconverted(top *format.Checkpoint, o *Options, compress bool, spared map[format.Ref]int64) (u Unconverted) {
	own, convertible := o.foreignEntries(top), firstConvertible(top, o)
	for i := range entriesUpto(top, len(top.Snapshots)) {
		e := &top.Objects[i]
		switch alive := uint64(e.Alive); {
		case !lacksForm(e, compress):
		case i < own:
			u.Shared += alive
		case i < convertible:
			u.Held += alive
		case spared[e.First] > 0:
			u.Stuck += alive
		default:
			if u.Waiting == 0 {
				u.oldest = e.First.Number()
			}
			u.Waiting += alive
		}
	}
	return u
}

// SetCompress says whether the volume wants its cold objects compressed, or expanded. With nil, they stay as they are.
func (l *Layout) SetCompress(on *bool) { l.compress = on }

// Compresses reports whether it wants compression, and can have it: ciphertext does not compress.
func (l *Layout) Compresses() bool {
	return l.compress != nil && *l.compress && l.top.Keys == nil
}

// Cool ends a period. What was stored before that period, or before the open, is cold.
func (l *Layout) Cool() { l.cold, l.cooling = l.cooling, l.head.LastSegment }

// Saved returns how many bytes compression saves in the volume's own objects.
func (l *Layout) Saved() uint64 { return (l.sum.blocks - l.sum.pages) * format.BlockSize }

// Unconverted returns what lacks the wanted form, in the segments up to a number. It may count later segments, too.
func (l *Layout) Unconverted(upto uint64) Unconverted {
	switch {
	case l.compress != nil && !*l.compress:
		return l.sum.toExpand
	case !l.Compresses():
		return Unconverted{}
	}
	u := l.sum.toCompress
	if u.oldest > upto {
		u.Waiting = 0
	}
	for number, row := range l.newSegments {
		if number <= upto {
			u.Waiting += uint64(row.blocks)
		}
	}
	return u
}

// convert is what a checkpoint is to convert.
type convert struct {
	compress bool
	upto     uint64 // the last segment to compress
	retry    bool   // also the objects that were spared
}

// ColdMerge returns a checkpoint that converts cold objects, or nil if that does not pay, or one is being made. A tight
// store can't wait for objects to cool, and has no room to expand them. With retry, it also takes the objects that are
// stuck.
func (l *Layout) ColdMerge(retry bool) *Merge {
	upto := l.cold
	if l.tight {
		upto = l.head.LastSegment
	}
	left := l.Unconverted(upto)
	waiting := left.Waiting
	if retry {
		waiting += left.Stuck
	}
	pays := waiting > 0 && !l.tight
	if l.Compresses() {
		pays = waiting >= l.checkpointCost()
	}
	if !pays {
		return nil
	}
	return l.ConvertMerge(upto, retry)
}

// ConvertMerge returns a checkpoint that converts the segments up to a number, or nil while one is being made. With
// retry, it also takes the objects that are stuck.
func (l *Layout) ConvertMerge(upto uint64, retry bool) *Merge {
	if l.merging {
		return nil
	}
	m := l.startMerge()
	if l.Compresses() || (l.compress != nil && !*l.compress) {
		m.convert = &convert{l.Compresses(), upto, retry}
	}
	return m
}

// HasGarbage reports whether a checkpoint would clearly free space, while no segment follows the given one.
func (l *Layout) HasGarbage(upto uint64) bool {
	return l.head.LastSegment <= upto && !l.futile && l.paysAtRest(l.yield().sparse)
}

// HasFreed reports whether the checkpoint drops objects with blocks of the disk.
func (m *Merge) HasFreed() bool {
	return slices.ContainsFunc(m.dropped, func(d Dropped) bool {
		return d.Kind == format.KindSegment || d.Kind == format.KindMerged
	})
}

// Compresses reports whether the groups of [Merge.ToConvert] are to be compressed, and not expanded.
func (m *Merge) Compresses() bool { return m.convert.compress }

// ToConvert returns the oldest groups that lack the wanted form, with about budget live blocks.
func (m *Merge) ToConvert(budget int) (all []Group) {
	if m.convert == nil {
		return nil
	}
	i := firstConvertible(m.Top, &m.o)
	for tree := range len(m.Top.Snapshots) + 1 {
		for end := entriesUpto(m.Top, tree); i < end && budget > 0; {
			g := newGroup(m.Top, tree, i, m.convertibleAt(m.Top.Objects[i:min(end, i+mostVictims)]))
			if g.n > 0 {
				all, budget = append(all, g), budget-g.alive
			}
			i += max(1, g.n)
		}
	}
	return all
}

// convertibleAt returns how many entries from the first on are converted into one object. A large object stays alone,
// so that it is not rewritten for the sake of a neighbour that compresses well.
func (m *Merge) convertibleAt(entries []format.Object) int {
	alive := 0
	for n := range entries {
		e := &entries[n]
		isWarm := m.convert.compress && e.First.Number() > m.convert.upto
		if !lacksForm(e, m.convert.compress) || isWarm || m.spared[e.First] > 0 {
			return n
		}
		if 2*int(e.Alive) >= m.o.SegmentBlocks {
			return max(1, n)
		}
		if alive += int(e.Alive); alive > m.o.SegmentBlocks {
			return n
		}
	}
	return len(entries)
}

// Converted is [Merge.ReplaceCompressed] with an object that has the wanted form.
func (m *Merge) Converted(g *Group, number uint64, pages int) {
	for i := range g.Victims {
		g.Victims[i].examined = m.convert.compress
	}
	m.ReplaceCompressed(g, number, pages)
}

// Refuse leaves a group as it is permanently: compressing it would save too little.
func (m *Merge) Refuse(g *Group) {
	m.refused = true
	for i := range g.n {
		m.Top.Objects[g.at+i].Examined = true
	}
}
