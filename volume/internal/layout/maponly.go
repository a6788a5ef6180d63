package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// Only the newest map-only snapshot also keeps its full checkpoint. A recovery starts from that
// checkpoint if both copies of the volume's newest checkpoint are lost.

// wantsMapOnly reports whether the snapshot that this checkpoint adds is map-only. A volume with one
// such snapshot gets no other kind, whichever gateway or command takes the next snapshot.
func (m *Merge) wantsMapOnly() bool {
	isMapOnly := func(s format.Snapshot) bool { return s.MapOnly && !s.Deleted }
	return !m.o.FullSnapshots || slices.ContainsFunc(m.Top.Snapshots, isMapOnly)
}

// Map returns the name of the map-only checkpoint that has to be stored before this checkpoint, or
// false if there is none. Call it after Finish.
func (m *Merge) Map() (format.Number, bool) {
	return format.Number{Number: m.Before.Number + 1, Term: m.o.Term}, m.addsMap
}

// dropFull deletes the full checkpoint of a map-only snapshot, if the snapshot still keeps it.
func (m *Merge) dropFull(s *format.Snapshot) {
	if s.KeepsFull {
		m.dropCheckpoint(s.Full(), m.old.Bytes())
		s.KeepsFull = false
	}
}

// dropCheckpoints deletes the checkpoints of a snapshot that has this map.
func (m *Merge) dropCheckpoints(s *format.Snapshot, tree []format.Ref) {
	size := m.old.Bytes()
	if s.MapOnly {
		size = (&format.Checkpoint{Pages: tree}).Map().Bytes()
	}
	m.dropCheckpoint(s.Checkpoint, size)
	m.dropFull(s)
}
