package store

import (
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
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
type VolumeStore = schema.VolumeStore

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
type VolumeReport = schema.VolumeReport

const volumeLogPrefix = "v-"

// volumeOfLogName returns the ID of the volume whose log has this name, or "" if it can't be a volume's. Only a
// volume record that names the log makes it one.
func volumeOfLogName(name string) string {
	if id, ok := strings.CutPrefix(name, volumeLogPrefix); ok && isUUID(id) {
		return id
	}
	return ""
}
