package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// NextHead returns the head that says what has been stored since the last one, or false if there is nothing new. Only one may be on its
// way at a time.
func (l *Layout) NextHead() (format.Head, bool) {
	h := l.head
	h.Writers, h.Records = slices.Clone(h.Writers), nil
	top := l.top
	if m := l.merged; m != nil {
		if m.top.LastSegment > h.LastSegment { // a rollback leaves a number out
			h.LastSegment, h.LastTerm = m.top.LastSegment, m.top.LastTerm
		}
		h.Checkpoint, h.Size = m.name, m.top.Size
		h.Writers = writersBehind(h.Writers, m.top.LastSegment, h.LastSegment)
		if top = m.top; m.reverts && l.abandoned {
			h.Upto = top.Upto
		}
	}
	for _, s := range l.cuts {
		if !s.stored || l.abandoned || l.mustMerge(h.Writers) {
			break
		}
		if h.Upto = s.End; s.snapshot != nil {
			continue
		}
		if last := len(h.Writers) - 1; last < 0 || h.Writers[last].Term != l.o.Term {
			h.Writers = append(h.Writers, format.Writer{First: s.Number, Term: l.o.Term})
		}
		h.LastSegment, h.LastTerm = s.Number, l.o.Term
	}
	for _, r := range l.records {
		if r.End > top.Upto && r.End <= h.Upto {
			h.Records = append(h.Records, *r)
		}
	}
	l.offered = h.Upto
	return h, h.Upto != l.head.Upto || h.Checkpoint != l.head.Checkpoint
}

// IsAllStored reports whether the newest head includes every change that was appended.
func (l *Layout) IsAllStored() bool {
	return len(l.queue) == 0 && len(l.unpacked) == 0 && l.filling.pieces.len() == 0 && len(l.cuts) == 0
}

// writersBehind returns the writers of the segments after one of them.
func writersBehind(writers []format.Writer, segment, last uint64) []format.Writer {
	for len(writers) > 1 && writers[1].First <= segment+1 {
		writers = writers[1:]
	}
	if segment >= last {
		return nil
	}
	if len(writers) > 0 {
		writers[0].First = max(writers[0].First, segment+1)
	}
	return writers
}

// mustMerge reports whether segments have to wait for the next checkpoint: too many are behind the last one, or a head can't name another
// writer.
func (l *Layout) mustMerge(writers []format.Writer) bool {
	full := len(writers) == format.MaxWriters && writers[len(writers)-1].Term != l.o.Term
	return full || l.waiting() >= 2*mergeAt || len(l.newSegments) >= 2*l.o.CheckpointSegments
}

// HeadCommitted lets reads find in the store what a committed head names, and then forgets what it replaces. It returns how many segments
// are new in it.
func (l *Layout) HeadCommitted(h format.Head) (segments int) {
	if m := l.merged; m != nil && h.Checkpoint == m.name {
		if old := l.head.Checkpoint; old.Number > 0 && !keepsCheckpoint(m.top)(old) {
			for _, kind := range []format.Kind{format.KindCheckpoint, format.KindCopy} {
				l.dropped = append(l.dropped, Dropped{format.Name{Volume: l.o.Volume, Kind: kind, Number: old}, l.top.Bytes()})
			}
		}
		l.dropped, l.futile = append(l.dropped, m.dropped...), len(m.dropped) == 0 && !m.goesOn
		l.putOff, l.noting, l.stalled = m.putOff, nil, m.stalled
		if m.reverts && l.abandoned {
			l.forgetAbandoned(h.Upto)
		}
		l.top, l.sum, l.layers, l.merging, l.merged = m.top, m.sum, l.layers[1:], false, nil
		l.holds = slices.DeleteFunc(l.holds, func(h hold) bool { return h.isDone(m.top) })
		l.records = slices.DeleteFunc(l.records, func(r *format.SnapshotRecord) bool { return r.End <= m.top.Upto })
		for number := range l.newSegments {
			if number <= m.top.LastSegment {
				delete(l.newSegments, number)
			}
		}
	}
	last, n := max(l.head.LastSegment, l.top.LastSegment), 0
	for ; n < len(l.cuts) && l.cuts[n].End <= h.Upto; n++ {
		s := l.cuts[n]
		if s.snapshot != nil {
			if !s.snapshot.Delete {
				l.endLayer(last, s.End, s.snapshot)
			}
			continue
		}
		l.addSegment(s.Number, segmentRow{Term: l.o.Term, version: format.Version2, size: s.size}, s.extents)
		for _, e := range s.extents {
			l.index.replace(e.Place, uint64(e.Blocks), func(at LogRef) bool { return at.LSN < h.Upto })
		}
		last = s.Number
		segments++
	}
	l.filling.First = max(l.filling.First, h.Upto) // a head may pass other heads
	l.cuts, l.head, l.lastCut, l.futile = l.cuts[n:], h, max(l.lastCut, h.LastSegment), l.futile && segments == 0
	l.stalled = l.stalled && segments == 0
	return segments
}

// Dropped returns what no checkpoint names any more, and forgets it.
func (l *Layout) Dropped() []Dropped {
	d := l.dropped
	l.dropped = nil
	return d
}
