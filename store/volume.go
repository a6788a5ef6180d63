package store

import (
	"strings"
	"time"

	"github.com/gravenio/graven/volume/hostlist"
)

// VolumeState is the state of a volume.
type VolumeState string

// The states of a volume: no gateway has it open; one has; its deletion has begun.
const (
	VolumeIdle     VolumeState = "idle"
	VolumeServed   VolumeState = "served"
	VolumeDeleting VolumeState = "deleting"
)

// Limits on volumes.
const (
	VolumeBlock = 4096
	// MaxVolumeBytes is the size up to which one checkpoint can hold a volume's map.
	MaxVolumeBytes = 16 << 40
	// MinVolumeLog is the smallest log that a gateway can work with.
	MinVolumeLog = 64 << 20

	// NewVolumeFormat is the format in which the first gateway makes the disk of a new volume; see package volume/format.
	NewVolumeFormat = 2

	maxStoreURL     = 2 << 10
	maxVolumeDetail = 512
	maxCheckpoint   = 64
)

// VolumeStore is where a volume keeps what its log no longer has.
type VolumeStore struct {
	// StoreID is in the store's marker, by which a gateway recognizes it.
	StoreID string `json:"store_id"`
	// URL names no secrets. The control plane does not read it.
	URL string `json:"url"`
}

// Volume is a block volume in the view.
type Volume struct {
	VolumeID  string
	Name      string
	State     VolumeState
	SizeBytes int64
	// BlockSize is the logical block size of its attached disks, in bytes.
	BlockSize int
	// Stores has one, or two while the volume is being moved to the second.
	Stores []VolumeStore
	Former []FormerStore
	// InitialFormat is the format in which the first gateway makes the disk.
	InitialFormat int
	// Log is the volume's log. Its writer is the volume's gateway, and its owner the volume's.
	Log Log
	// Report is the last gateway's last report, or nil.
	Report     *VolumeReport
	Snapshots  int         // how many it has
	ClonedFrom *ClonedFrom // nil unless it is a clone
	Clones     int         // how many it has
	// Import is nil unless the disk has only a part of an import.
	Import *UnfinishedImport
	// Copies are on the cluster's own disks; nil if the volume's store is elsewhere.
	Copies []VolumeCopy
	// Origins are the volumes whose copies it reads, too.
	Origins []OriginCopies
	// Hosts are where it is: one, or two during a live migration.
	Hosts []hostlist.Entry
	// LostGateway is nil unless the volume should have a gateway, and has none.
	LostGateway *LostGateway
	// Adopting says that it was adopted, and that no gateway has opened its disk since.
	Adopting  bool
	CreatedAt time.Time
	// ModRevision is the etcd revision of the volume's record.
	ModRevision int64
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

// volumeRecord is a volume. What it shares with its log is in the log's record.
type volumeRecord struct {
	version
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

type volumeNameRecord struct {
	version
	VolumeID string `json:"volume_id"`
}

type volumeReportRecord struct {
	version
	VolumeReport
}

const volumeLogPrefix = "v-"

// volumeOfLogName returns the ID of the volume whose log has this name, or "" if it can't be a volume's. Only a
// volume record that names the log makes it one.
func volumeOfLogName(name string) string {
	if id, ok := strings.CutPrefix(name, volumeLogPrefix); ok && isUUID(id) {
		return id
	}
	return ""
}
