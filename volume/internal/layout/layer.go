package layout

import "github.com/gravenio/graven/volume/format"

// layer is what some consecutive segments behind the checkpoint hold. The map that includes a layer and all before it is one checkpoint's; if a
// snapshot ends the layer, it is the snapshot's map.
type layer struct {
	extents[format.Ref]

	// When the layer has ended:
	last     format.Number          // names its last segment
	upto     uint64                 // LSN
	snapshot *format.SnapshotRecord // that has ended it, or nil
}

// endLayer ends the layer that takes new segments, of which the last one is given, and begins the next.
func (l *Layout) endLayer(last, upto uint64, snapshot *format.SnapshotRecord) {
	y := l.layers[len(l.layers)-1]
	y.last, y.upto, y.snapshot = l.segmentName(last), upto, snapshot
	l.layers = append(l.layers, &layer{})
}

// addSegments adds what an open has found behind the checkpoint.
func (l *Layout) addSegments(records []format.SnapshotRecord, segments []Directory) {
	last := l.top.LastSegment
	fill := func(upto uint64) { // the newest layer gets the segments up to one
		n := 0
		for ; n < len(segments) && segments[n].Number.Number <= upto; n++ {
			s := &segments[n]
			last = s.Number.Number
			l.newSegments[last] = segmentRow{Term: s.Term, version: s.Version, blocks: storedBlocks(s.Extents), size: s.Size()}
		}
		l.layers[len(l.layers)-1].load(segments[:n])
		segments = segments[n:]
	}
	for _, r := range records {
		if l.records = append(l.records, &r); !r.Delete {
			fill(r.Segment)
			l.endLayer(last, r.End, &r)
		}
	}
	fill(format.MaxNumber)
}

// addSegment adds what a segment holds to the newest layer.
func (l *Layout) addSegment(number uint64, row segmentRow, es []format.Extent) {
	y := l.layers[len(l.layers)-1]
	for _, e := range es {
		y.set(e.Place, uint64(e.Blocks), e.Ref)
	}
	row.blocks = storedBlocks(es)
	l.newSegments[number] = row
}

func storedBlocks(es []format.Extent) (n uint32) {
	for _, e := range es {
		if e.Ref != format.Hole {
			n += e.Blocks
		}
	}
	return n
}

// waiting is how many extents wait for a checkpoint that has not begun.
func (l *Layout) waiting() (n int) {
	for i, y := range l.layers {
		if i > 0 || !l.merging {
			n += y.len()
		}
	}
	return n
}

// locateStored adds the pieces of a range that the log does not have, each from its newest layer.
func locateStored(pieces []Piece, layers []*layer, place, blocks uint64) []Piece {
	older := layers[:len(layers)-1]
	layers[len(older)].visit(place, blocks, func(place, blocks uint64, ref format.Ref, known bool) {
		switch {
		case known:
			pieces = append(pieces, Piece{Place: place, Blocks: blocks, From: FromStore, Ref: ref})
		case len(older) == 0:
			pieces = append(pieces, Piece{Place: place, Blocks: blocks})
		default:
			pieces = locateStored(pieces, older, place, blocks)
		}
	})
	return pieces
}
