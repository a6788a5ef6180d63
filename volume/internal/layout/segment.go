package layout

import "github.com/gravenio/graven/volume/format"

// Segment is a set of blocks that are stored together: the newest content of what the changes in a part of the log touch. Once it is
// cut, it does not change, except for the last fields.
type Segment struct {
	Number     uint64
	Before     format.Number // names the segment before it; zero for the first
	First, End uint64        // LSNs
	Blocks     int           // at most, without zeroes
	Sequence   int           // how many segments in a row, up to this one, have few and long extents

	pieces extents[LogRef]
	staged []Change // all of one stage; the first one has begun the segment
	taken  int      // blocks of all changes, also of those that were overwritten
	since  int64    // when its first change came; 0 if it has none

	// snapshot is what stands in the place of a segment where a snapshot is taken or deleted: such a place holds nothing, and has no number.
	snapshot *format.SnapshotRecord

	// Guarded by the lock for the Layout.
	extents []format.Extent
	size    int64 // of the object, in bytes
	stored  bool
	refused error // why the store did not take it when last asked
}

// IsStored reports whether nothing of the segment has to be stored: it only stands for the change of a snapshot.
func (s *Segment) IsStored() bool { return s.snapshot != nil }

// Pieces visits what the segment holds, in the order of the disk, until f returns false.
func (s *Segment) Pieces(f func(place, blocks uint64, at LogRef) bool) { s.pieces.all(f) }

// Staged returns the segment's staged writes, in the order of LSNs. They are of one stage, which has room for the
// segment's other blocks behind them.
func (s *Segment) Staged() []Change { return s.staged }

// sequentialRun is how many blocks follow one another in a segment of sequential writes, on average and at least.
const sequentialRun = 64

// runs is how many separate ranges of the disk the segment has.
func (s *Segment) runs() (n int) {
	var end uint64
	s.pieces.all(func(place, blocks uint64, _ LogRef) bool {
		if n == 0 || place != end {
			n++
		}
		end = place + blocks
		return n <= format.MaxBlocks/sequentialRun
	})
	return n
}

// add takes a change, or returns false if the segment has no room for it.
func (s *Segment) add(c *Change, most int) bool {
	blocks := int(c.Blocks)
	if c.At.Zero {
		blocks = 0
	}
	if s.pieces.len() > 0 && !s.fits(c, blocks, most) {
		return false
	}
	if s.taken += blocks; c.Staged != nil {
		s.staged = append(s.staged, *c)
	}
	before := s.pieces.data
	s.pieces.set(c.Place, c.Blocks, c.At)
	s.Blocks += int(s.pieces.data) - int(before)
	s.End = c.End
	return true
}

// fits reports whether a change with so many blocks can join other changes.
func (s *Segment) fits(c *Change, blocks, most int) bool {
	used, extents := s.Blocks, s.pieces.len()+2
	if len(s.staged) > 0 { // overwritten blocks stay in the stage
		used, extents = s.taken, extents+len(s.staged)+1
	}
	sameStage := c.Staged == nil || len(s.staged) > 0 && s.staged[0].Staged.Stage == c.Staged.Stage
	return sameStage && used+blocks <= most && extents <= format.MaxExtents
}

// cutStep is how many changes are packed in one call: writes wait for the same lock.
const cutStep = 256

// Cut packs some of the committed changes. It returns a segment when one is complete: when it is full, when a quarter of the ring waits
// for it, or with all, when it has everything. A snapshot ends a segment, and so does a new stage. It returns true if there is more to be packed.
// now is on any clock of the caller that runs forward from above 0.
func (l *Layout) Cut(all bool, now int64) (*Segment, bool) {
	if l.abandoned {
		return nil, false
	}
	n := 0
	for ; n < min(len(l.unpacked), cutStep); n++ {
		if l.unpacked[n].Snapshot != nil || !l.filling.add(&l.unpacked[n], l.o.SegmentBlocks) {
			break
		}
		if l.filling.since == 0 {
			l.filling.since = now
		}
	}
	full := n < min(len(l.unpacked), cutStep)
	if full && n == 0 && l.filling.pieces.len() == 0 {
		return l.cutSnapshot(now), len(l.unpacked) > 0
	}
	if l.unpacked = l.unpacked[n:]; len(l.unpacked) == 0 {
		l.unpacked = nil
	}
	more := len(l.unpacked) > 0
	if full || all && !more && l.filling.pieces.len() > 0 || l.filling.End > l.filling.First+l.longestSpan() {
		return l.cut(), more
	}
	return nil, more
}

// longestSpan returns how many bytes of the log a segment may span, so that the log can be trimmed before it is full.
func (l *Layout) longestSpan() uint64 { return l.o.Ring / 4 }

// SetRing says how many bytes of the log may be used from now on.
func (l *Layout) SetRing(bytes uint64) { l.o.Ring = bytes }

// cut completes the segment that is being filled.
func (l *Layout) cut() *Segment {
	s := l.filling
	s.Before = l.segmentName(l.lastCut)
	l.lastCut++
	if l.sequence++; s.Blocks < l.o.SegmentBlocks/2 || s.runs() > s.Blocks/sequentialRun {
		l.sequence = 0
	}
	s.Number, s.Sequence = l.lastCut, l.sequence
	l.cuts, l.filling = append(l.cuts, s), &Segment{First: s.End}
	return s
}

// cutSnapshot takes the change of a snapshot, which comes next.
func (l *Layout) cutSnapshot(now int64) *Segment {
	c := &l.unpacked[0]
	s := &Segment{First: c.At.LSN, End: c.End, since: now, stored: true}
	for _, r := range l.records {
		if r.End == c.End {
			r.Segment, s.snapshot = l.lastCut, r
		}
	}
	if l.unpacked = l.unpacked[1:]; len(l.unpacked) == 0 {
		l.unpacked = nil
	}
	l.cuts, l.filling = append(l.cuts, s), &Segment{First: s.End}
	return s
}

// segmentName returns the number and the term of a segment behind the checkpoint, or of the checkpoint's last one.
func (l *Layout) segmentName(number uint64) format.Number {
	n := format.Number{Number: number}
	row, isNew := l.newSegments[number]
	switch {
	case number == 0:
	case isNew:
		n.Term = row.Term
	case number == l.top.LastSegment && l.top.LastTerm != (format.Term{}):
		n.Term = l.top.LastTerm
	case number > l.head.LastSegment:
		n.Term = l.o.Term
	case number == l.head.LastSegment && l.head.LastTerm != (format.Term{}):
		n.Term = l.head.LastTerm
	default:
		if name, ok := l.Name(format.SegmentRef(number, 0)); ok {
			n.Term = name.Term
		}
	}
	return n
}

// FillingSince is when the segment that is being filled got its first change, or 0 if it has none to store.
func (l *Layout) FillingSince() int64 {
	if l.abandoned {
		return 0
	}
	return l.filling.since
}

// Stored records that the store has a segment with these extents, in an object of that many bytes.
func (l *Layout) Stored(s *Segment, es []format.Extent, size int64) {
	s.extents, s.size, s.stored = es, size, true
}

// Refused records why the store did not take a segment when last asked; nil if it did.
func (l *Layout) Refused(s *Segment, err error) { s.refused = err }

// RefusedBefore returns why the store did not take a segment older than s, or nil.
func (l *Layout) RefusedBefore(s *Segment) error {
	for _, older := range l.cuts {
		if older.Number >= s.Number {
			break
		}
		if older.refused != nil {
			return older.refused
		}
	}
	return nil
}

// UnstoredBefore is how many segments older than s are not stored.
func (l *Layout) UnstoredBefore(s *Segment) (n int) {
	for _, older := range l.cuts {
		if !older.stored && older.Number < s.Number {
			n++
		}
	}
	return n
}

// Waiting is how many segments no head names yet.
func (l *Layout) Waiting() int { return len(l.cuts) }
