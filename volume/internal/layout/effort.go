package layout

import "github.com/gravenio/graven/volume/format"

// # How hard the collector works
//
// To merge an object of which the share u is live frees 1-u, and writes u. Under random writes, a threshold of 70% thus
// costs 2.3 bytes for each freed byte, and one of 88% costs 7.3. Space that nothing else needs is not worth that, so
// the threshold follows the fill of the store:
//
//	store  merges below  checkpoint after       moves, for each written block
//	roomy  70%           1/4 of the data        1
//	tight  88%           1/64 of the data       3
//	full   90%           each refused segment   as a resting volume
//
// The threshold bounds the size at rest: 1/0.88 is 1.14. Under writes, the moves bound it: the best objects come first,
// and with three moves the collector reaches them at 75%. Both the new segments and the merged objects take room until
// their checkpoint has freed any, so a tight store needs the short interval, too.
const (
	roomyBelow, tightBelow, fullBelow = 70, 88, 90 // percent of a group's blocks

	roomyShare, tightShare       = 4, 64 // divide the data
	roomySegments, tightSegments = 16, 2 // the least between two checkpoints

	tightMoves = 3
	// restShare divides the data, of which a resting volume in a tight store moves that much in one checkpoint.
	restShare = 16
)

// SetTight says whether the store is so full that garbage has to give way to data.
func (l *Layout) SetTight(tight bool) {
	l.futile = l.futile && (l.tight || !tight) // a higher threshold may free more
	l.tight = tight
}

// IsTight returns what SetTight was told.
func (l *Layout) IsTight() bool { return l.tight }

// below returns the threshold of the next checkpoint.
func (l *Layout) below() int {
	if l.tight {
		return tightBelow
	}
	return roomyBelow
}

// yield returns what a collection at that threshold would free.
func (l *Layout) yield() yield {
	if l.tight {
		return l.sum.tight
	}
	return l.sum.roomy
}

// checkpointAfter returns after how many segments a checkpoint is made. Only checkpoints free space, so that is a share
// of what the disk holds, within limits. A small ring has the segments cut short, which must not bring checkpoints
// forward: they would collect earlier, and so move more for the same writes.
func (l *Layout) checkpointAfter() int {
	share, least := uint64(roomyShare), roomySegments
	if l.tight {
		share, least = tightShare, tightSegments
	}
	whole := uint64(l.o.SegmentBlocks)
	blocks := max(uint64(least)*whole, l.sum.used/share)
	segment := min(whole, max(1, l.longestSpan()/format.BlockSize))
	return min(l.o.CheckpointSegments, int(blocks/segment))
}

// paysAtRest reports whether a checkpoint that frees so many of the last checkpoint's blocks is clearly worth its cost.
func (l *Layout) paysAtRest(known uint64) bool {
	return l.hasDeleted() || l.mustDelete() || l.gain(known) >= l.checkpointCost()
}

// checkpointCost returns for how many blocks an optional checkpoint is clearly worth its cost.
func (l *Layout) checkpointCost() uint64 {
	return max(1, uint64(l.o.SegmentBlocks/2)+4*uint64(l.top.Bytes())/format.BlockSize)
}

// Garbage estimates how many bytes checkpoints would free in a tight store. It is 0 when they have freed all that pays,
// so a caller may collect until then.
func (l *Layout) Garbage() uint64 {
	if l.futile && l.tight || !l.paysAtRest(l.sum.tight.sparse) {
		return 0
	}
	return (l.gain(l.sum.tight.sparse-l.sum.tight.unsure) + l.sum.deleted) * format.BlockSize
}

// BusyBudget returns how many blocks the checkpoint of a volume that is being written may move.
func (m *Merge) BusyBudget() int {
	if m.below == tightBelow {
		return tightMoves * m.NewBlocks()
	}
	return m.NewBlocks()
}

// RestBudget returns how many of the wanted blocks the checkpoint of a resting volume may move.
func (m *Merge) RestBudget(wanted int) int {
	if m.below == tightBelow {
		return min(wanted, max(int(m.used/restShare), tightSegments*m.o.SegmentBlocks))
	}
	return wanted
}
