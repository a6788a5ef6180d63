package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// A clone is flattened in two steps, which its checkpoints record: the entries of other volumes
// that no map needs leave the table, and the remaining entries get the clone as their author.

// Shared is an object of another volume in a clone's table.
type Shared struct {
	Object
	First format.Ref // of its entry
	// Encrypted says that in its copy, the blocks that were plain have the oldest data key. No later entry may have
	// plain blocks.
	Encrypted bool
}

// CopySize returns the size of the object's copy without its directory. An encrypted copy has version 2.
func (s *Shared) CopySize() int64 {
	if s.Encrypted {
		return format.LeastSize(format.Version2, s.Kind, s.Blocks, 0)
	}
	return s.LeastSize()
}

// unsharing is what the next checkpoint records of a flatten.
type unsharing struct {
	needed map[format.Ref]int // see Layout.Surveyed; nil without a new survey
	copied []Shared
}

// Shared returns the objects of other volumes that the newest checkpoint names, in the order in
// which they must be copied: the last entry first. Then each checkpoint keeps two rules on which
// readers rely. Another volume's page leads only to other volumes' objects, and
// other volumes' segments precede the clone's own segments.
func (l *Layout) Shared() (all []Shared) {
	for i := len(l.top.Objects) - 1; i >= 0; i-- {
		if e := &l.top.Objects[i]; l.o.isForeign(l.top, e) {
			all = append(all, Shared{Object: objectOf(l.top, e), First: e.First})
		}
	}
	return all
}

// CountShared adds references to a survey. For each object of another volume than this one, by
// the first reference of its entry, needed has the number of blocks to which the references lead.
func CountShared(needed map[format.Ref]int, volume format.ID, top *format.Checkpoint, refs []format.Ref) {
	for i := 0; i < len(refs); {
		n := format.Run(refs[i:])
		if e := findEntry(top.Objects, refs[i]); e != nil && refs[i].Stored() && top.Authors[e.Author].Volume != volume {
			needed[e.First] += n
		}
		i += n
	}
}

// Surveyed takes the result of [CountShared] for all pages of the oldest map. The next checkpoint
// drops the other volumes' entries that needed lacks. needed must not change afterwards.
func (l *Layout) Surveyed(needed map[format.Ref]int) { l.unsharing.needed = needed }

// Copied says that the store has a copy of a shared object, with the same kind and number, and with
// this writer as its author. The next checkpoint names the copy.
func (l *Layout) Copied(o Shared) { l.unsharing.copied = append(l.unsharing.copied, o) }

// FlattenMerge returns a checkpoint that records the progress of a flatten, or nil while a
// checkpoint is being made.
func (l *Layout) FlattenMerge() *Merge {
	if l.merging {
		return nil
	}
	return l.startMerge()
}

// Unshare changes the table as [Layout.Surveyed] and [Layout.Copied] have said. It reports whether
// the last object of another volume has left the table with this checkpoint.
func (m *Merge) Unshare() (last bool) {
	if needed := m.unsharing.needed; needed != nil {
		m.Top.Objects = slices.DeleteFunc(m.Top.Objects, func(e format.Object) bool { return m.o.isForeign(m.Top, &e) && needed[e.First] == 0 })
		for i := range m.Top.Objects {
			// The count is still the origin's, which includes the blocks of its other snapshots.
			if e := &m.Top.Objects[i]; e.First.Kind() == format.KindSegment && m.o.isForeign(m.Top, e) {
				e.Alive = uint16(min(int(e.Alive), needed[e.First]))
			}
		}
	}
	for _, o := range m.unsharing.copied {
		if e := findEntry(m.Top.Objects, o.First); e != nil && e.First == o.First {
			e.Author = m.author
			if o.Encrypted {
				m.noteEncrypted(e)
			}
			continue
		}
		o.Volume, o.Term = m.o.Volume, m.o.Term
		m.Drop(o.Object, 0) // its pages were rewritten while it was being copied
	}
	return m.old.Shares && !slices.ContainsFunc(m.Top.Objects, func(e format.Object) bool { return m.o.isForeign(m.Top, &e) })
}
