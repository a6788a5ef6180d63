package schema

import "time"

// VolumeOrigin is the snapshot as which a clone began, with the names at that time.
type VolumeOrigin struct {
	VolumeID   string `json:"volume_id"`
	SnapshotID string `json:"snapshot_id"`
	Volume     string `json:"volume"`
	Snapshot   string `json:"snapshot"`
}

// CloneRecord stands by the volume of which the clone is. Only a deletion of the clone ends its need for the snapshot, never a missing record:
// after a restore of etcd, the records of clones may be missing that still live.
type CloneRecord struct {
	Header
	Name       string     `json:"name"` // the clone's
	SnapshotID string     `json:"snapshot_id"`
	Snapshot   string     `json:"snapshot"`
	State      CloneState `json:"state"`
	Error      string     `json:"error,omitempty"`
}

// AwaitsHold reports whether the snapshot has yet to be held for the clone.
func (c *CloneRecord) AwaitsHold() bool { return c.State == CloneWanted && c.Error == "" }

// CloneState is what a volume's gateway has to do about a clone.
type CloneState string

const (
	CloneWanted  CloneState = "wanted"  // it shall keep the snapshot, unless it has reported that it can't
	CloneHeld    CloneState = "held"    // it keeps the snapshot
	CloneDeleted CloneState = "deleted" // it shall no longer keep the snapshot, and then the record goes
)

// RetiredRecord keeps the objects of a deleted volume for its clones. The deletion of the last clone removes the objects, then the record. Servers
// of older releases do not know this table, so none of them takes the objects for those of a volume whose deletion was cut off.
type RetiredRecord struct {
	Header
	RetiredVolume
	Name      string        `json:"name"`
	Origin    *VolumeOrigin `json:"cloned_from,omitempty"` // it keeps its snapshot until the record goes
	DeletedAt time.Time     `json:"deleted_at"`
	// AllClones says that Clones has never lacked one. The clones of an adopted volume arrive one after the other.
	AllClones bool `json:"all_clones,omitempty"`
}

// RetiredVolume is what is left of a volume that was deleted before its clones: objects in its store that they need.
type RetiredVolume struct {
	// Checkpoint names the last one on record, which says what the clones need.
	Checkpoint string `json:"checkpoint"`
	// Clones has the IDs of the clones that are left.
	Clones []string `json:"clones"`
}
