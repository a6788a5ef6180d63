package layout

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// A tree is the references to the pages of a map: the disk at one moment. The newest map is one, and each snapshot has another. References
// never change, and what was replaced in a map does not return to it. So one tree says whether a block or a page is alive: the oldest that is
// not older than it.
//
// Only a rollback brings old references back. What was written between the snapshot and the rollback is in other snapshots at most, or in none.
// As long as there are such snapshots, the one that was returned to stays, too, even if it is deleted: then the rule still holds.

// Pages reads pages of a map.
type Pages func([]format.Ref) ([]*format.Page, error)

// diffStep is how many pages of a map are compared at a time.
const diffStep = 256

// Diff calls visit for the blocks to which a tree leads, and another one does not.
func Diff(tree, other []format.Ref, pages Pages, visit func(format.Ref)) error {
	var own, others []format.Ref
	compare := func() error {
		a, err := pages(own)
		if err != nil {
			return err
		}
		b, err := pages(others)
		if err != nil {
			return err
		}
		for i := range a {
			for at, ref := range a[i] {
				if ref.Stored() && ref != b[i][at] {
					visit(ref)
				}
			}
		}
		own, others = own[:0], others[:0]
		return nil
	}
	for i, ref := range tree {
		now := format.Hole
		if i < len(other) {
			now = other[i]
		}
		if ref == now || ref == format.Hole {
			continue
		}
		if own, others = append(own, ref), append(others, now); len(own) == diffStep {
			if err := compare(); err != nil {
				return err
			}
		}
	}
	return compare()
}

// entriesUpto returns how many entries of the table are for segments up to a snapshot, or for all segments after the last snapshot.
func entriesUpto(top *format.Checkpoint, snapshot int) int {
	end := format.PageRef(0, 0)
	if snapshot < len(top.Snapshots) {
		end = format.SegmentRef(top.Snapshots[snapshot].LastSegment+1, 0)
	}
	n, _ := slices.BinarySearchFunc(top.Objects, end, func(o format.Object, r format.Ref) int { return cmp.Compare(o.First, r) })
	return n
}

// nextPlace returns the place of the next snapshot.
func nextPlace(all []format.Snapshot) (place uint64) {
	for i := range all {
		place = max(place, all[i].At, all[i].RolledBack)
	}
	return place + 1
}

// isBranch reports whether a snapshot has to stay because the disk was rolled back to it.
func isBranch(all []format.Snapshot, i int) bool {
	return i+1 < len(all) && all[i+1].At <= all[i].RolledBack
}

// keepsCheckpoint returns a function that reports whether a checkpoint is a snapshot's.
func keepsCheckpoint(top *format.Checkpoint) func(format.Number) bool {
	return func(n format.Number) bool {
		return slices.ContainsFunc(top.Snapshots, func(s format.Snapshot) bool { return s.Keeps(n) })
	}
}

// Snapshots returns the snapshots, the oldest first. One that no checkpoint includes yet has none. Alone is what the deletion of each one frees.
func (l *Layout) Snapshots() []format.Snapshot {
	all := slices.Clone(l.top.Snapshots)
	for _, r := range l.records {
		if r.Delete {
			markDeleted(all, r.ID)
		} else {
			all = append(all, format.Snapshot{ID: r.ID, Name: r.Name, At: nextPlace(all), Time: r.Time, Size: r.Size})
		}
	}
	for i := range all {
		if isBranch(all, i) {
			all[i].Alone = 0
		} else if i < len(l.sum.frees) {
			all[i].Alone = l.sum.frees[i]
		}
	}
	return slices.DeleteFunc(all, func(s format.Snapshot) bool { return s.Deleted })
}

func markDeleted(all []format.Snapshot, id format.ID) {
	for i := range all {
		all[i].Deleted = all[i].Deleted || all[i].ID == id
	}
}

// Changes is how many changes of snapshots the checkpoint does not include, and how many of them are snapshots.
func (l *Layout) Changes() (all, taken int) {
	for _, r := range l.records {
		if !r.Delete {
			taken++
		}
	}
	return len(l.records), taken
}

// BeginReading has the blocks of a snapshot stay while it is read, also after it is deleted.
func (l *Layout) BeginReading(id format.ID) { l.reading[id]++ }

// EndReading ends what BeginReading has begun.
func (l *Layout) EndReading(id format.ID) {
	if l.reading[id]--; l.reading[id] == 0 {
		delete(l.reading, id)
		l.futile = false
	}
}

// mustDelete reports whether a deletion has come since the last checkpoint was begun.
func (l *Layout) mustDelete() bool {
	for _, r := range l.records {
		for i := range l.top.Snapshots {
			if s := &l.top.Snapshots[i]; r.Delete && s.ID == r.ID && !s.Deleted {
				return true
			}
		}
	}
	return false
}

// hasDeleted reports whether a deleted snapshot can be taken out of the next checkpoint.
func (l *Layout) hasDeleted() bool { return nextDeleted(l.top.Snapshots, l.reading) >= 0 }

// nextDeleted returns a snapshot that can be taken out of the table, or -1.
func nextDeleted(all []format.Snapshot, reading map[format.ID]int) int {
	for i := range all {
		if all[i].Deleted && reading[all[i].ID] == 0 && len(all[i].Holders) == 0 && !isBranch(all, i) {
			return i
		}
	}
	return -1
}

// startSnapshots has the new checkpoint know the snapshots of the last one.
func (m *Merge) startSnapshots() {
	m.Top.Snapshots = slices.Clone(m.old.Snapshots)
	for _, r := range m.records {
		if r.Delete {
			markDeleted(m.Top.Snapshots, r.ID)
		}
	}
	for _, h := range m.holds {
		if h.apply(m.Top); !h.needs {
			m.unpin()
		}
	}
}

// Name names the new checkpoint. Call it after Finish.
func (m *Merge) Name() format.Number {
	n, taken := m.Map()
	if taken {
		n.Number++
	}
	return n
}

// finishSnapshots adds the snapshot whose map this checkpoint has.
func (m *Merge) finishSnapshots() {
	r := m.layer.snapshot
	if r == nil || slices.ContainsFunc(m.records, func(d *format.SnapshotRecord) bool { return d.Delete && d.ID == r.ID && d.End > r.End }) {
		return
	}
	m.thinFull()
	m.addsMap = m.wantsMapOnly()
	own, _ := m.Map()
	m.Top.Snapshots = append(m.Top.Snapshots, format.Snapshot{
		ID: r.ID, Name: r.Name, At: nextPlace(m.Top.Snapshots), Time: r.Time, Size: r.Size, Checkpoint: own, LastSegment: m.Top.LastSegment, LastObject: m.Top.LastObject,
		MapOnly: m.addsMap, KeepsFull: m.addsMap,
	})
}

// Deleted returns a deleted snapshot that can be taken out of the table, as its index in the checkpoint, or false if there is none.
func (m *Merge) Deleted() (int, bool) {
	i := nextDeleted(m.Top.Snapshots, m.reading)
	return i, i >= 0
}

// Keep leaves a deleted snapshot to the next checkpoint.
func (m *Merge) Keep(i int) { m.reading[m.Top.Snapshots[i].ID]++ }

// lastSegment returns the last segment of a snapshot, or 0 for the one before the first.
func (m *Merge) lastSegment(snapshot int) uint64 {
	if snapshot < 0 {
		return 0
	}
	return m.Top.Snapshots[snapshot].LastSegment
}

// Forget takes a deleted snapshot out of the table, and counts what is alive without it. tree returns the references of a snapshot, given by
// its index, or of the new map after the last one. For this snapshot it may return nil: its map is lost.
func (m *Merge) Forget(i int, tree func(int) ([]format.Ref, error), pages Pages) error {
	own, err := tree(i)
	if err != nil {
		return err
	}
	next, err := tree(i + 1)
	if err != nil {
		return err
	}
	before, last := m.lastSegment(i-1), m.lastSegment(i)
	gone, aloneBefore, aloneAfter := map[format.Ref]int{}, uint64(0), uint64(0)
	err = Diff(own, next, pages, func(ref format.Ref) {
		switch n := ref.Number(); {
		case n > before:
			gone[format.SegmentRef(n, 0)]++
		case n > m.lastSegment(i-2) && m.isOwn(ref):
			aloneBefore++
		}
	})
	if err == nil && i+1 < len(m.Top.Snapshots) {
		var after []format.Ref
		if after, err = tree(i + 2); err == nil {
			err = Diff(next, after, pages, func(ref format.Ref) {
				if n := ref.Number(); n > before && n <= last && m.isOwn(ref) {
					aloneAfter++
				}
			})
		}
	}
	if err != nil {
		return err
	}
	m.recount(i, own == nil, gone, next)
	if i > 0 && !isBranch(m.Top.Snapshots, i-1) {
		m.Top.Snapshots[i-1].Alone += aloneBefore
	}
	if i+1 < len(m.Top.Snapshots) {
		m.Top.Snapshots[i+1].Alone += aloneAfter
	}
	m.dropCheckpoints(&m.Top.Snapshots[i], own)
	m.Top.Snapshots = slices.Delete(m.Top.Snapshots, i, i+1)
	return nil
}

// recount takes what only a snapshot had from the counts in the table. If its map is lost, nothing counts, and collections find out. next is the
// tree that says from now on what is alive.
func (m *Merge) recount(i int, lost bool, gone map[format.Ref]int, next []format.Ref) {
	for ref, n := range gone {
		m.count(ref, -n)
	}
	if lost {
		from := 0
		if i > 0 {
			from = entriesUpto(m.Top, i-1)
		}
		for at := from; at < entriesUpto(m.Top, i); at++ {
			m.Top.Objects[at].Alive = 0
		}
	}
	from, pages := uint64(0), map[uint64]uint16{}
	if i > 0 {
		from = m.Top.Snapshots[i-1].LastObject
	}
	for _, ref := range next {
		if ref.Stored() {
			pages[ref.Number()]++
		}
	}
	for at := range m.Top.Objects {
		if o := &m.Top.Objects[at]; o.First.Kind() == format.KindPages && o.Number > from && o.Number <= m.Top.Snapshots[i].LastObject {
			o.Alive = pages[o.Number]
		}
	}
}

// dropCheckpoint has both copies of a snapshot's checkpoint deleted. The newest goes when the new one is committed.
func (m *Merge) dropCheckpoint(n format.Number, size int64) {
	if n == m.Before {
		return
	}
	for _, kind := range []format.Kind{format.KindCheckpoint, format.KindCopy} {
		m.dropped = append(m.dropped, Dropped{format.Name{Volume: m.o.Volume, Kind: kind, Number: n}, size})
	}
}

// lastMerge returns the next checkpoint while nothing is written, and whether it comes after one that includes everything. It returns nil while
// one is being made, or something is not stored.
func (l *Layout) lastMerge() (m *Merge, last bool) {
	unstored := len(l.cuts) > 0 || len(l.unpacked) > 0 || l.filling.pieces.len() > 0
	if l.merging || unstored && (!l.abandoned || l.head.Upto < l.offered) {
		return nil, false
	}
	last = len(l.layers) == 1 && len(l.newSegments) == 0 && (len(l.records) == 0 || l.records[0].End > l.head.Upto)
	return l.startMerge(), last
}

// GrowMerge returns a checkpoint that makes the disk larger, or one that is to be made first. It returns nil while one is being made. The disk keeps
// what it has grown meanwhile.
func (l *Layout) GrowMerge(size uint64) *Merge {
	if l.merging {
		return nil
	}
	newest := len(l.layers) == 1 // older layers are for snapshots, which have the size of before
	m := l.startMerge()
	if newest {
		m.size = max(size, l.head.Size)
	}
	return m
}

// ShrinkMerge is GrowMerge for a smaller disk. Blocks beyond its end must have been trimmed, and nothing may be written meanwhile.
func (l *Layout) ShrinkMerge(size uint64) *Merge {
	m, last := l.lastMerge()
	if last {
		m.size = size
	}
	return m
}

// IsAwaited reports whether somebody waits for this checkpoint: space is freed by the next one.
func (m *Merge) IsAwaited() bool { return m.Reverts() || m.Resizes() }

// Resizes reports whether the checkpoint gives the disk another size.
func (m *Merge) Resizes() bool { return m.size > 0 }
