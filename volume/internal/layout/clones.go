package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// hold says that a clone needs a snapshot, or no longer. It is no record in the log: who wants it asks until a checkpoint has it.
type hold struct {
	snapshot, clone format.ID
	needs           bool
}

// find returns the snapshot, or nil.
func (h hold) find(top *format.Checkpoint) *format.Snapshot {
	i := slices.IndexFunc(top.Snapshots, func(s format.Snapshot) bool { return s.ID == h.snapshot })
	if i < 0 {
		return nil
	}
	return &top.Snapshots[i]
}

// isDone reports whether a checkpoint says so, or never will, since the snapshot was deleted.
func (h hold) isDone(top *format.Checkpoint) bool {
	s := h.find(top)
	return s == nil && !h.needs || s != nil && (s.Deleted && h.needs || slices.Contains(s.Holders, h.clone) == h.needs)
}

func (h hold) apply(top *format.Checkpoint) {
	s := h.find(top)
	if s == nil || h.isDone(top) {
		return
	}
	s.Holders = slices.DeleteFunc(slices.Clone(s.Holders), func(id format.ID) bool { return id == h.clone }) // the last checkpoint has them, too
	if h.needs {
		s.Holders = append(s.Holders, h.clone)
	}
}

// Hold has the next checkpoint say that a clone needs a snapshot, or no longer. It returns false if the snapshot has as many clones as it can have.
func (l *Layout) Hold(snapshot, clone format.ID, needs bool) bool {
	l.holds = slices.DeleteFunc(l.holds, func(o hold) bool { return o.snapshot == snapshot && o.clone == clone })
	h := hold{snapshot, clone, needs}
	if h.isDone(l.top) && !slices.Contains(l.noting, hold{snapshot, clone, !needs}) {
		return true
	}
	if needs && l.holders(h) >= format.MaxHolders {
		return false
	}
	l.holds = append(l.holds, h)
	return true
}

// holders is how many clones a snapshot may have with the next checkpoint.
func (l *Layout) holders(h hold) (n int) {
	if s := h.find(l.top); s != nil {
		n = len(s.Holders)
	}
	for _, o := range l.holds {
		if o.snapshot == h.snapshot && o.needs {
			n++
		}
	}
	return n
}

// Holds reports whether the newest checkpoint says that a clone needs a snapshot.
func (l *Layout) Holds(snapshot, clone format.ID) bool {
	s := hold{snapshot: snapshot}.find(l.top)
	return s != nil && slices.Contains(s.Holders, clone)
}

// HoldWaits reports whether a hold, or its end, waits for a checkpoint.
func (l *Layout) HoldWaits(snapshot, clone format.ID) bool {
	return slices.ContainsFunc(l.holds, func(h hold) bool { return h.snapshot == snapshot && h.clone == clone })
}

// mustHold reports whether a hold waits for the next checkpoint. That of a snapshot without a map waits for this one.
func (l *Layout) mustHold() bool {
	return slices.ContainsFunc(l.holds, func(h hold) bool { return h.find(l.top) != nil })
}

// heldTrees is how many of the oldest trees are not newer than a snapshot that a clone needs. Their objects may be pinned.
func heldTrees(top *format.Checkpoint) (n int) {
	for i := range top.Snapshots {
		if len(top.Snapshots[i].Holders) > 0 {
			n = i + 1
		}
	}
	return n
}

// Clone returns the first checkpoint of a disk that begins as a snapshot of another one, of which the newest checkpoint is given, and the one of
// the snapshot. It counts on from the newest numbers, so that no reference ever names two blocks.
func Clone(newest *format.Checkpoint, s *format.Snapshot, tree *format.Checkpoint) *format.Checkpoint {
	top := &format.Checkpoint{
		LastSegment: newest.LastSegment, LastTerm: newest.LastTerm, LastObject: newest.LastObject,
		Size: s.Size, Time: newest.Time, Pages: slices.Clone(tree.Pages[:format.PagesOf(s.Size)]),
		Authors: slices.Clone(newest.Authors), Used: usedBlocks(tree), Shares: true,
	}
	for _, o := range newest.Objects {
		last := s.LastSegment
		if o.First.Kind() == format.KindPages {
			last = s.LastObject
		}
		if o.First.Number() <= last {
			top.Objects = append(top.Objects, o)
		}
	}
	top.CountRuns()
	return top
}

// isForeign reports whether an object is another volume's, from which this one was cloned. That one looks after it.
func (o *Options) isForeign(top *format.Checkpoint, e *format.Object) bool {
	return top.Authors[e.Author].Volume != o.Volume
}

// foreignEntries returns how many of the first entries for segments a clone has from other volumes.
func (o *Options) foreignEntries(top *format.Checkpoint) int {
	n := entriesUpto(top, len(top.Snapshots))
	for n > 0 && !o.isForeign(top, &top.Objects[n-1]) {
		n--
	}
	return n
}

// isOwn reports whether a block is the volume's own, and not one of its origin's.
func (m *Merge) isOwn(ref format.Ref) bool {
	if !m.old.Shares {
		return true
	}
	e := findEntry(m.Top.Objects, ref)
	return e != nil && !m.o.isForeign(m.Top, e)
}
