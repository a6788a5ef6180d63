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
	endLayers := func(before uint64) {
		for ; len(records) > 0 && records[0].Segment < before; records = records[1:] {
			r := records[0]
			l.records = append(l.records, &r)
			if !r.Delete {
				l.endLayer(last, r.End, &r)
			}
		}
	}
	for _, s := range segments {
		endLayers(s.Number.Number)
		l.addSegment(s.Number.Number, segmentRow{Term: s.Term, version: s.Version, size: s.Size()}, s.Extents)
		last = s.Number.Number
	}
	endLayers(format.MaxNumber + 1)
}

// addSegment adds what a segment holds to the newest layer.
func (l *Layout) addSegment(number uint64, row segmentRow, es []format.Extent) {
	y := l.layers[len(l.layers)-1]
	for _, e := range es {
		y.set(e.Place, uint64(e.Blocks), e.Ref)
		if e.Ref != format.Hole {
			row.blocks += e.Blocks
		}
	}
	l.newSegments[number] = row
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
