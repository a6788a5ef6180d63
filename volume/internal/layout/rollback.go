package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// Abandon gives up the changes that no head names, for a rollback, which would undo them: a full store has no room for them. They stay in the log
// until a head names the rollback's checkpoint. Abandon does nothing and returns false while a snapshot needs some of them. Each change that was
// appended must be committed, and none may follow.
func (l *Layout) Abandon() bool {
	l.abandoned = l.abandoned || l.UnstoredSnapshot() == nil
	return l.abandoned
}

// IsAbandoned reports whether segments need not be stored any more.
func (l *Layout) IsAbandoned() bool { return l.abandoned }

// unstoredEnd returns the LSN after the last change.
func (l *Layout) unstoredEnd() uint64 {
	end := max(l.head.Upto, l.filling.First, l.filling.End)
	if n := len(l.unpacked); n > 0 {
		end = l.unpacked[n-1].End
	}
	return end
}

// forgetAbandoned ends the abandoned changes when a head has passed them. Their segments may be in the store.
func (l *Layout) forgetAbandoned(upto uint64) {
	for _, s := range l.cuts {
		if s.snapshot == nil {
			name := format.Name{Volume: l.o.Volume, Kind: format.KindSegment, Number: format.Number{Number: s.Number, Term: l.o.Term}}
			l.dropped = append(l.dropped, Dropped{name, s.size})
		}
	}
	l.cuts, l.unpacked, l.filling, l.index = nil, nil, &Segment{First: upto}, extents[LogRef]{}
}

// revert is what a rollback returns to.
type revert struct {
	id   format.ID
	tree *format.Checkpoint
	// The checkpoint passes what was abandoned: the log up to an LSN, and the segments up to a number.
	upto, segment uint64
}

// RollbackMerge returns a checkpoint that makes the disk what a snapshot has, or, if the store has more than the last checkpoint, one that is to
// be made first. It returns nil while one is being made, or something is neither stored nor abandoned. Nothing may be written meanwhile.
func (l *Layout) RollbackMerge(id format.ID, tree *format.Checkpoint) *Merge {
	m, last := l.lastMerge()
	if last {
		m.revert = &revert{id, tree, l.unstoredEnd(), l.lastCut}
	}
	return m
}

// Reverts reports whether the checkpoint is the one that rolls the disk back.
func (m *Merge) Reverts() bool { return m.revert != nil }

// Revert makes the new map that of a snapshot, if this is a rollback. No segment ever gets the number that it leaves out: those before belong to
// another past.
func (m *Merge) Revert() {
	if m.revert == nil {
		return
	}
	s := m.Top.Snapshots
	newest := len(s) - 1
	for at := entriesUpto(m.Top, newest); at < entriesUpto(m.Top, newest+1); at++ {
		m.Top.Objects[at].Alive = 0
	}
	s[newest].Alone = 0
	from := 0
	if newest > 0 {
		from = entriesUpto(m.Top, newest-1)
	}
	for i := range s {
		if s[i].RolledBack == s[newest].At { // no snapshot was taken since the only rollback to it, and now the disk leaves it, too
			s[i].RolledBack = 0
		}
		if s[i].ID != m.revert.id {
			continue
		}
		s[i].RolledBack, s[i].Alone = rolledBack(s, i), 0
		if i < newest { // nothing leads from the newest snapshot to the disk any more
			for at := max(from, m.o.foreignEntries(m.Top)); at < entriesUpto(m.Top, newest); at++ {
				s[newest].Alone += uint64(m.Top.Objects[at].Alive)
			}
		}
	}
	m.Top.Size, m.Top.Pages, m.used = m.revert.tree.Size, slices.Clone(m.revert.tree.Pages), usedBlocks(m.revert.tree)
	m.Top.Upto = max(m.Top.Upto, m.revert.upto)
	m.Top.LastSegment = max(m.Top.LastSegment, m.revert.segment) + 1
	m.Top.LastTerm = m.o.Term
}

// rolledBack returns what a snapshot notes when the disk is rolled back to it: the newest place. If an earlier rollback to it still matters, snapshots may
// descend from that rollback, and the next rollback must not clear the note. The note is then a place that no snapshot ever gets.
func rolledBack(all []format.Snapshot, i int) uint64 {
	newest := all[len(all)-1].At
	if isBranch(all, i) {
		return max(newest+1, all[i].RolledBack)
	}
	return newest
}
