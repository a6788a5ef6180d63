package schema

import "time"

// VolumeOrigin is the snapshot from which a clone was created, with the names at that time.
type VolumeOrigin struct {
	VolumeID   string `json:"volume_id"`
	SnapshotID string `json:"snapshot_id"`
	Volume     string `json:"volume"`
	Snapshot   string `json:"snapshot"`
}

// CloneRecord registers a clone under the key of its origin volume, whose gateway must hold the
// snapshot. Only the clone's deletion or flatten releases the snapshot. A missing record never does,
// because a restored etcd may lack the records of clones that still exist.
type CloneRecord struct {
	Header
	Name       string     `json:"name"` // of the clone
	SnapshotID string     `json:"snapshot_id"`
	Snapshot   string     `json:"snapshot"`
	State      CloneState `json:"state"`
	Error      string     `json:"error,omitempty"`
}

// AwaitsHold reports whether the snapshot has yet to be held for the clone.
func (c *CloneRecord) AwaitsHold() bool { return c.State == CloneWanted && c.Error == "" }

// CloneState is the state of the hold that the origin's gateway keeps on a clone's snapshot.
type CloneState string

// The states of a hold.
const (
	CloneWanted  CloneState = "wanted"  // the gateway must hold the snapshot, unless it has reported an error
	CloneHeld    CloneState = "held"    // the gateway holds the snapshot
	CloneDeleted CloneState = "deleted" // the gateway must release the snapshot; then the record is deleted
)

// RetiredRecord keeps the objects of a deleted volume for its clones. The deletion of the last
// clone removes the objects and then this record.
type RetiredRecord struct {
	Header
	RetiredVolume
	Name      string        `json:"name"`
	Origin    *VolumeOrigin `json:"cloned_from,omitempty"` // its snapshot is held until this record is deleted
	DeletedAt time.Time     `json:"deleted_at"`
	// AllClones says that Clones has always been complete. It is false for an adopted volume, whose
	// clones are adopted one at a time.
	AllClones bool `json:"all_clones,omitempty"`
	// Saving is zero unless the volume had compressed objects.
	Saving Saving `json:"saving,omitzero"`
}

// Saving is what compression saved in a volume at its last report.
type Saving struct {
	StoredBytes int64 `json:"stored_bytes"`
	SavedBytes  int64 `json:"saved_bytes"`
	// PlainBytes is the part of StoredBytes that had to stay uncompressed for the clones.
	PlainBytes int64 `json:"plain_bytes,omitempty"`
}

// SavingOf returns the saving of a report.
func SavingOf(r *VolumeReport) (s Saving) {
	if r.Compression.SavedBytes > 0 {
		s.StoredBytes, s.SavedBytes = r.StoredBytes, r.Compression.SavedBytes
		if r.Compression.Enabled {
			s.PlainBytes = r.Compression.HeldBytes
		}
	}
	return s
}

// In estimates the saved bytes after the volume has shrunk to what its clones need. No gateway counts them any more.
func (s Saving) In(stored int64) int64 {
	if min(stored, s.StoredBytes) <= s.PlainBytes {
		return 0
	}
	return int64(float64(s.SavedBytes) * min(1, float64(stored-s.PlainBytes)/float64(s.StoredBytes-s.PlainBytes)))
}

// RetiredVolume describes a volume that was deleted while it had clones. The objects that the
// clones need remain in its store.
type RetiredVolume struct {
	// Checkpoint names the volume's last registered checkpoint, which determines the objects that
	// the clones need.
	Checkpoint string `json:"checkpoint"`
	// Clones has the IDs of the clones that are left.
	Clones []string `json:"clones"`
}
