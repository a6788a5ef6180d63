package schema

import (
	"slices"
	"time"
)

// VolumeRecord describes a volume. The volume's owner and its gateway are in the record of its log.
type VolumeRecord struct {
	Header
	Name      string        `json:"name"`
	SizeBytes int64         `json:"size_bytes"`
	Stores    []VolumeStore `json:"stores"`
	Former    []FormerStore `json:"former_stores,omitempty"`
	LogID     string        `json:"log_id"`
	CreatedAt time.Time     `json:"created_at"`
	// InitialFormat is missing in the stored records of volumes that were created with format 1.
	InitialFormat int `json:"initial_format,omitempty"`
	// ForImport marks an unfinished import until the volume's first writer has stored its own
	// marker.
	ForImport bool `json:"for_import,omitempty"`
	// Origin is nil unless the volume is a clone.
	Origin *VolumeOrigin `json:"cloned_from,omitempty"`
	// Keys is nil unless the volume is encrypted. Such a volume has StagedFormat.
	Keys *VolumeKeys `json:"keys,omitempty"`
	// NextMasterKeys has the master keys of unfinished rotations, any of which the newest checkpoint may have.
	NextMasterKeys []string `json:"next_master_keys,omitempty"`
	// PartlyPlain says whether an encrypted volume has blocks of a plain origin. It is nil while that is unknown.
	PartlyPlain *bool `json:"partly_plain,omitempty"`
	// Compress is the option, or nil if it was never set. Compressed says that the volume may have compressed objects,
	// and never becomes false again.
	Compress   *bool `json:"compress,omitempty"`
	Compressed bool  `json:"compressed,omitempty"`
	// Adopted says that the volume's objects existed before this record was created.
	Adopted bool `json:"adopted,omitempty"`
	// Standby keeps gateways from the volume; see SetStandby.
	Standby bool `json:"standby,omitempty"`
	// DeletingSince is when the volume's deletion began.
	DeletingSince time.Time `json:"deleting_since,omitzero"`
}

const (
	// StagedFormat is the format of volumes with staged writes.
	StagedFormat = 3
	// StagedVersion is the schema version of the record of such a volume.
	StagedVersion = 2
)

func (VolumeRecord) newestSchema() int { return StagedVersion }

// SetFormat records the volume's format. A gateway of 0.12.0 gives the disk that format.
func (v *VolumeRecord) SetFormat(format int) {
	if v.InitialFormat = format; v.IsStaged() {
		v.V = StagedVersion
	}
}

// IsStaged reports whether the volume may have staged writes.
func (v *VolumeRecord) IsStaged() bool { return v.InitialFormat >= StagedFormat }

// MayHavePlain reports whether the volume is encrypted, and not known to be so wholly.
func (v *VolumeRecord) MayHavePlain() bool {
	return v.Keys != nil && (v.PartlyPlain == nil || *v.PartlyPlain)
}

// UsesStoreDisks reports whether the volume has copies on the daemons' store disks.
func (v *VolumeRecord) UsesStoreDisks() bool {
	return slices.ContainsFunc(v.Stores, func(st VolumeStore) bool { return st.URL == ClusterStore })
}

// IsMoving reports whether the volume is being moved to another object store.
func (v *VolumeRecord) IsMoving() bool { return len(v.Stores) > 1 }

// ClusterStore is the store URL of volumes whose objects are on the daemons' store disks.
const ClusterStore = "cluster://"

// VolumeStore is the object store that holds a volume's data after the data has left the log.
type VolumeStore struct {
	// StoreID is in the store's marker, by which a gateway recognizes it.
	StoreID string `json:"store_id"`
	// URL contains no credentials. The control plane never accesses the store.
	URL string `json:"url"`
}

// FormerStore is an object store that a volume has left, or the destination of an abandoned move.
// The volume never returns to it: a gateway that was suspended while it deleted the volume's
// objects there may resume later.
type FormerStore struct {
	VolumeStore
	// Emptied says that all of the volume's objects have been deleted from the store.
	Emptied bool `json:"emptied,omitempty"`
}

// VolumeKeys is a copy of the wrapped keys in a volume's checkpoint.
type VolumeKeys struct {
	Digest    string `json:"digest"`
	MasterKey string `json:"master_key"`
	Sealed    string `json:"sealed"`
}

// PrefixRotations precedes the name of a master key.
const PrefixRotations = Prefix + "rotations/"

// RotationRecord says to which master keys volumes were rotated from a master key.
type RotationRecord struct {
	Header
	// To has at most two names, which suffice to know that there is no single successor.
	To []string `json:"to"`
}

// VolumeNameRecord maps a volume's name to its ID.
type VolumeNameRecord struct {
	Header
	VolumeID string `json:"volume_id"`
}

// BlockSizeRecord is the logical block size of a volume's attached disks. Each change also rewrites the volume record,
// so comparing the volume record guards both keys.
type BlockSizeRecord struct {
	Header
	Bytes int `json:"bytes"`
}

// VolumeReportRecord is the last report of a volume's gateway.
type VolumeReportRecord struct {
	Header
	VolumeReport
}

// VolumeReport is a gateway's report about its volume.
type VolumeReport struct {
	At time.Time `json:"at"`
	// UsedBytes is the allocated size of the disk, and StoredBytes the size of its objects in the
	// object store.
	UsedBytes   int64 `json:"used_bytes"`
	StoredBytes int64 `json:"stored_bytes"`
	// FreeingBytes is the part of StoredBytes that is about to be deleted.
	FreeingBytes int64 `json:"freeing_bytes,omitempty"`
	// GarbageBytes is the part of StoredBytes that is deleted if a disk of the volume is tight.
	GarbageBytes int64       `json:"garbage_bytes,omitempty"`
	Compression  Compression `json:"compression,omitzero"`
	// UnstoredBytes is the part of the log that the store does not have yet, and UnstoredSince when
	// the oldest write in it was acknowledged.
	UnstoredBytes int64     `json:"unstored_bytes,omitempty"`
	UnstoredSince time.Time `json:"unstored_since,omitzero"`
	// StoreError says why the gateway can't write to the store, and Damage which object was found
	// to be damaged first, or why the volume can't be opened; "" if all is well.
	StoreError string `json:"store_error,omitempty"`
	Damage     string `json:"damage,omitempty"`
	// Checkpoint names the newest checkpoint in the store. The gateway keeps the objects of this
	// checkpoint until a newer checkpoint is registered here.
	Checkpoint string `json:"checkpoint,omitempty"`
	// LastSegment names the newest segment in the store; a stored report may lack it.
	LastSegment string `json:"last_segment,omitempty"`
	// FormatVersion is the format of the volume in its store.
	FormatVersion int `json:"format_version,omitempty"`
	// UncopiedBytes is how much remains to be copied to a copy that is being rebuilt, or to the
	// destination of a move. UncopiedSeconds is the estimated time for it; 0 if unknown.
	UncopiedBytes   int64 `json:"uncopied_bytes,omitempty"`
	UncopiedSeconds int64 `json:"uncopied_seconds,omitempty"`
	// CopyError says why the move or the rebuild makes no progress; "" if it does.
	CopyError string `json:"copy_error,omitempty"`
	// WaitsFor says why writes are blocked, or is "". WritesFail says that writes fail, because the
	// store and the log are full. WaitingSince is when either condition began.
	WaitsFor     string    `json:"waits_for,omitempty"`
	WritesFail   bool      `json:"writes_fail,omitempty"`
	WaitingSince time.Time `json:"waiting_since,omitzero"`
}

// Compression says how much of a volume is compressed. The contract explains the members.
type Compression struct {
	Enabled      bool  `json:"enabled,omitempty"`
	Examined     bool  `json:"examined,omitempty"`
	HeldBytes    int64 `json:"held_bytes,omitempty"`
	SavedBytes   int64 `json:"saved_bytes,omitempty"`
	SharedBytes  int64 `json:"shared_bytes,omitempty"`
	StuckBytes   int64 `json:"stuck_bytes,omitempty"`
	WaitingBytes int64 `json:"waiting_bytes,omitempty"`
}

// Lag returns the age, at the time of the report, of the oldest write that was not yet in the
// object store.
func (r *VolumeReport) Lag() time.Duration {
	if r.UnstoredSince.IsZero() {
		return 0
	}
	return max(0, r.At.Sub(r.UnstoredSince))
}
