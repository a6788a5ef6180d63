package volume

import "github.com/gravenio/graven/volume/format"

// Hold says that a snapshot, which may have been deleted, is kept for a clone.
type Hold struct {
	Clone, Snapshot format.ID
	Name            string // of the snapshot
}

// Holds returns the holds in the newest committed checkpoint; see [Volume.HoldSnapshot].
func (v *Volume) Holds() (all []Hold) {
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	for _, s := range v.state.layout.Top().Snapshots {
		for _, clone := range s.Holders {
			all = append(all, Hold{clone, s.ID, s.Name})
		}
	}
	return all
}
