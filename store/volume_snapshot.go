package store

import (
	"regexp"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// MaxSnapshots is how many snapshots a volume can have. Their list then has about 200 KiB, and is
// one value in etcd; see schema.SnapshotChangesRecord.
const MaxSnapshots = 1024

// snapshotTaskTTL is how long etcd keeps a snapshot task at least, if the server that waits for it
// dies.
const snapshotTaskTTL = 30 * time.Second

// Snapshot is a snapshot of a volume, as the volume's gateway has reported it.
type Snapshot = schema.Snapshot

// SnapshotTaskKind is the operation that a client requests from a volume's gateway.
type SnapshotTaskKind = schema.SnapshotTaskKind

// The kinds of snapshot tasks.
const (
	SnapshotCreate = schema.SnapshotCreate
	SnapshotDelete = schema.SnapshotDelete
	// VolumeResize grows the disk. It changes no snapshot, but reaches the gateway as a snapshot
	// task.
	VolumeResize = schema.VolumeResize
	// VolumeMove makes the gateway read the volume's stores again, because a move has been started
	// or reversed.
	VolumeMove = schema.VolumeMove
	// SnapshotHold protects a snapshot for a clone, and SnapshotRelease ends the protection. The
	// task's ID is the clone's volume ID.
	SnapshotHold    = schema.SnapshotHold
	SnapshotRelease = schema.SnapshotRelease
)

// SnapshotTask is a client's request that only the volume's gateway can carry out.
type SnapshotTask = schema.SnapshotTask

// SnapshotTaskResult is the result of a snapshot task.
type SnapshotTaskResult = schema.SnapshotTaskResult

var snapshotPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._:+-]{0,62}$`)

func checkSnapshotName(field, name string) error {
	if !snapshotPattern.MatchString(name) {
		return invalid(field, "must have 1 to 63 of A-Z a-z 0-9 . _ : + - and begin with a letter or a digit, not %q", clip(name))
	}
	return nil
}

// findSnapshot returns the snapshot of this ID or name, or nil.
func findSnapshot(all []Snapshot, idOrName string) *Snapshot {
	i := slices.IndexFunc(all, func(s Snapshot) bool { return s.SnapshotID == idOrName || s.Name == idOrName })
	if i < 0 {
		return nil
	}
	return &all[i]
}
