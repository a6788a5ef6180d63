package store

import (
	"time"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// VolumeState is the state of a volume.
type VolumeState string

// The states of a volume: no gateway has it open; a gateway has it open; its deletion has begun.
const (
	VolumeIdle     VolumeState = "idle"
	VolumeServed   VolumeState = "served"
	VolumeDeleting VolumeState = "deleting"
)

// Limits on volumes.
const (
	VolumeBlock = refuse.VolumeBlock
	// MaxVolumeBytes is the size up to which one checkpoint can hold a volume's map.
	MaxVolumeBytes = refuse.MaxVolumeBytes
	// MinVolumeLog is the smallest log that a gateway can work with.
	MinVolumeLog = 64 << 20

	// NewVolumeFormat is the format of a new volume; see package volume/format.
	NewVolumeFormat = 3

	maxStoreURL     = 2 << 10
	maxVolumeDetail = 512
)

// VolumeStore is the object store that holds a volume's data after the data has left the log.
type VolumeStore = schema.VolumeStore

// UnfinishedImport is an import that is running or was interrupted.
type UnfinishedImport = view.UnfinishedImport

// Volume is a block volume in the view.
type Volume struct {
	VolumeID  string
	Name      string
	State     VolumeState
	SizeBytes int64
	// BlockSize is the logical block size of its attached disks, in bytes.
	BlockSize int
	// MinCopies is 0 unless the volume is on store disks.
	MinCopies int
	// Stores has one store, or two while the volume is being moved to the second store.
	Stores []VolumeStore
	Former []FormerStore
	// Compress is the option, or nil if it was never set.
	Compress *bool
	// InitialFormat is the format in which the first gateway makes the disk.
	InitialFormat int
	// Log is the volume's log. Its writer is the volume's gateway, and its owner the volume's.
	Log Log
	// Report is the last gateway's last report, or nil.
	Report     *VolumeReport
	Snapshots  int         // their number
	ClonedFrom *ClonedFrom // nil unless it is a clone
	Clones     int         // their number
	// Keys is nil unless the volume is encrypted. NextMasterKeys has the master keys of unfinished rotations.
	Keys           *VolumeKeys
	NextMasterKeys []string
	// PartlyPlain says whether an encrypted volume has blocks of a plain origin; nil while that is unknown.
	PartlyPlain *bool
	// Import is nil unless the disk has only a part of an import.
	Import *UnfinishedImport
	// Copies are the volume's copies on store disks; nil if the volume uses another object store.
	// With several parts, they are the copies of the part in which the fewest copies count.
	Copies []VolumeCopy
	// Parts is nil unless the volume has several parts.
	Parts []VolumePart
	// WantedCopies is how many such copies the volume shall have.
	WantedCopies int
	// IndependentCopies is how many copies count in the weakest part of the volume and its origins; nil while
	// the volume has no objects on store disks.
	IndependentCopies *int
	// NoLocality says that no copy follows the gateway to its host.
	NoLocality bool
	// Origins are the volumes from which this volume descends, and whose copies it also reads.
	Origins []OriginCopies
	// Hosts has the host that serves the volume, or two hosts during a live migration.
	Hosts []hostlist.Entry
	// Host is the host of the volume's gateway, also of a lost gateway, or "".
	Host string
	// Guest has the newest rates of the volume's clients, and Limits their limits.
	Guest  history.GuestRates
	Limits VolumeLimits
	// Protection is nil if the volume has never had a policy or a backup.
	Protection *Protection
	// Publication is nil unless the volume is published, and Clients unless it is published, shared or refuses a client.
	Publication *Publication
	Clients     *Clients
	// LostGateway is nil unless the volume should have a gateway, and has none.
	LostGateway *LostGateway
	// Unreconciled says that the volume's records are from a backup of etcd, and have not been compared
	// with its object store since.
	Unreconciled bool
	// Differences has what that comparison has found, and no user has settled yet.
	Differences []Difference
	// Adopting says that the volume was adopted, and no gateway has opened its disk since.
	Adopting  bool
	CreatedAt time.Time
	// ModRevision is the etcd revision of the volume's record.
	ModRevision int64
}

// VolumeReport is a gateway's report about its volume.
type VolumeReport = schema.VolumeReport
