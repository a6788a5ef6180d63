package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// A recovery can't start from a map. If both copies of the volume's newest checkpoint are lost, it starts from the full
// checkpoint of a snapshot. So a few map-only snapshots also keep theirs. One would not do, because a backup or a user
// often deletes the newest snapshot, and a policy deletes the oldest.

// newestFull is how many of the newest snapshots keep their full checkpoints, beside the oldest that has one.
const newestFull = 3

// thinFull deletes the full checkpoints that a further snapshot makes needless.
func (m *Merge) thinFull() {
	var keepers []*format.Snapshot
	for i := range m.Top.Snapshots {
		if s := &m.Top.Snapshots[i]; s.Deleted {
			m.dropFull(s)
		} else if s.KeepsFull {
			keepers = append(keepers, s)
		}
	}
	for i := 1; i < len(keepers)-(newestFull-1); i++ {
		m.dropFull(keepers[i])
	}
}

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
