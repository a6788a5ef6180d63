package schema

import (
	"slices"
	"time"
)

// VolumeRecord is a volume. What it shares with its log is in the log's record.
type VolumeRecord struct {
	Header
	Name      string        `json:"name"`
	SizeBytes int64         `json:"size_bytes"`
	Stores    []VolumeStore `json:"stores"`
	Former    []FormerStore `json:"former_stores,omitempty"`
	LogID     string        `json:"log_id"`
	CreatedAt time.Time     `json:"created_at"`
	// InitialFormat is missing for volumes that the release before has created, whose gateways may go on serving them.
	InitialFormat int `json:"initial_format,omitempty"`
	// ForImport stands for the mark of an unfinished import until the volume's first writer has made that.
	ForImport bool `json:"for_import,omitempty"`
	// Origin is nil unless the volume is a clone.
	Origin *VolumeOrigin `json:"cloned_from,omitempty"`
	// Adopted says that its objects are older than this record.
	Adopted bool `json:"adopted,omitempty"`
	// DeletingSince is when its deletion began.
	DeletingSince time.Time `json:"deleting_since,omitzero"`
}

// UsesStoreDisks says whether the volume has copies on the cluster's own disks.
func (v *VolumeRecord) UsesStoreDisks() bool {
	return slices.ContainsFunc(v.Stores, func(st VolumeStore) bool { return st.URL == ClusterStore })
}

// IsMoving says whether the volume is on its way from one store to another.
func (v *VolumeRecord) IsMoving() bool { return len(v.Stores) > 1 }

// ClusterStore is the store URL of volumes whose objects are on the disks of the cluster's own daemons.
const ClusterStore = "cluster://"

// VolumeStore is where a volume keeps what its log no longer has.
type VolumeStore struct {
	// StoreID is in the store's marker, by which a gateway recognizes it.
	StoreID string `json:"store_id"`
	// URL names no secrets. The control plane does not read it.
	URL string `json:"url"`
}

// FormerStore is a store that a volume has left, or that it gave up on its way there. It never returns: a gateway that was stopped while it removed the
// volume's objects there may go on later.
type FormerStore struct {
	VolumeStore
	// Emptied says that nothing of the volume is left there.
	Emptied bool `json:"emptied,omitempty"`
}

type VolumeNameRecord struct {
	Header
	VolumeID string `json:"volume_id"`
}

// BlockSizeRecord is the logical block size of a volume's attached disks. It has a key of its own, since older servers drop what they don't know
// from the volume's record. Each change rewrites that record, too, so a comparison of that covers both.
type BlockSizeRecord struct {
	Header
	Bytes int `json:"bytes"`
}

type VolumeReportRecord struct {
	Header
	VolumeReport
}

// VolumeReport is what a gateway reports about its volume.
type VolumeReport struct {
	At time.Time `json:"at"`
	// UsedBytes is how much of the disk holds data, and StoredBytes what its objects take in the store.
	UsedBytes   int64 `json:"used_bytes"`
	StoredBytes int64 `json:"stored_bytes"`
	// FreeingBytes is the part of StoredBytes that is about to be deleted.
	FreeingBytes int64 `json:"freeing_bytes,omitempty"`
	// UnstoredBytes is the part of the log that the store does not have yet, and UnstoredSince when the
	// oldest write in it was acknowledged.
	UnstoredBytes int64     `json:"unstored_bytes,omitempty"`
	UnstoredSince time.Time `json:"unstored_since,omitzero"`
	// StoreError says why the gateway can't write to the store, and Damage which object was found to be
	// damaged first, or why the volume can't be opened; "" if all is well.
	StoreError string `json:"store_error,omitempty"`
	Damage     string `json:"damage,omitempty"`
	// Checkpoint names the newest checkpoint in the store. The gateway keeps what it needs until a newer one is recorded here.
	Checkpoint string `json:"checkpoint,omitempty"`
	// LastSegment names the newest segment in the store; "" if the gateway is of an older release.
	LastSegment string `json:"last_segment,omitempty"`
	// FormatVersion is the format of the volume in its store.
	FormatVersion int `json:"format_version,omitempty"`
	// UncopiedBytes is what the copy that is being filled still lacks, or the store to which the volume is being moved, and UncopiedSeconds how long that will take; 0 if it is not known.
	UncopiedBytes   int64 `json:"uncopied_bytes,omitempty"`
	UncopiedSeconds int64 `json:"uncopied_seconds,omitempty"`
	// CopyError says why the move of the volume, or the filling of a copy, does not go on; "" if it does.
	CopyError string `json:"copy_error,omitempty"`
	// WaitsFor says what writes wait for, or is "". WritesFail says that they fail, because store and log are full. WaitingSince is when either began.
	WaitsFor     string    `json:"waits_for,omitempty"`
	WritesFail   bool      `json:"writes_fail,omitempty"`
	WaitingSince time.Time `json:"waiting_since,omitzero"`
}

// Lag returns how old the oldest write was that the store did not have.
func (r *VolumeReport) Lag() time.Duration {
	if r.UnstoredSince.IsZero() {
		return 0
	}
	return max(0, r.At.Sub(r.UnstoredSince))
}
