package layout

import (
	"math"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// A trim frees space when a checkpoint has it, and so all writes before it. A full store takes none of these writes. As a last resort, a checkpoint
// then gets trims ahead of their turn. They stay in the log, and the index hides the map's blocks there, so no read sees a difference. Only the store
// alone no longer has the disk of one moment, until it has the trims' segments.

// early says what the last look for such trims has seen.
type early struct {
	trim, limit uint64 // LSNs: the end of the newest trim, and that of the snapshot before which trims count
	segment     uint64 // the newest one that a head named
}

// TrimMerge returns a checkpoint that has the trims which wait in the log, or nil if there is no new one, or a checkpoint is being made.
func (l *Layout) TrimMerge() *Merge {
	now := early{trim: l.lastTrim, limit: math.MaxUint64, segment: l.head.LastSegment}
	if s := l.UnstoredSnapshot(); s != nil { // it needs what is trimmed later
		now.limit = s.End
	}
	if l.merging || l.abandoned || len(l.layers) > 1 || l.lastTrim <= l.head.Upto || now == l.early {
		return nil
	}
	l.early = now
	some := false
	l.index.all(func(place, blocks uint64, at LogRef) bool {
		if at.Zero && at.LSN < now.limit {
			l.layers[0].set(place, blocks, format.Hole)
			some = true
		}
		return true
	})
	if !some {
		return nil
	}
	m := l.startMerge()
	m.below = fullBelow
	return m
}

// UnstoredSnapshot returns the oldest snapshot that needs writes which no head names, or nil. A deleted snapshot needs nothing.
func (l *Layout) UnstoredSnapshot() *format.SnapshotRecord {
	for i, r := range l.records {
		deletes := func(d *format.SnapshotRecord) bool { return d.Delete && d.ID == r.ID }
		if !r.Delete && r.End > l.head.Upto && !slices.ContainsFunc(l.records[i:], deletes) {
			return r
		}
	}
	return nil
}
