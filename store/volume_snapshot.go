package store

import (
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
