package schema

import (
	"fmt"
	"time"
)

// SnapshotsRecord is the list of a volume's snapshots, the oldest first. Epoch and Number say which
// of two lists is newer.
type SnapshotsRecord struct {
	Header
	Epoch     uint64     `json:"epoch"`
	Number    int64      `json:"number"`
	Snapshots []Snapshot `json:"snapshots"`
	// Deleting and Waits are as in store.SnapshotReport.
	Deleting []string `json:"deleting,omitempty"`
	Waits    bool     `json:"waits,omitempty"`
}

// Snapshot is a snapshot of a volume, as the volume's gateway has reported it.
type Snapshot struct {
	SnapshotID string    `json:"id"`
	Name       string    `json:"name"`
	CreatedAt  time.Time `json:"at"`
	SizeBytes  int64     `json:"size"`
	// AloneBytes is the size of the data that only this snapshot references.
	AloneBytes int64 `json:"alone,omitempty"`
}

// sameAs compares all but AloneBytes.
func (s *Snapshot) sameAs(o *Snapshot) bool {
	return s.SnapshotID == o.SnapshotID && s.Name == o.Name && s.SizeBytes == o.SizeBytes && s.CreatedAt.Equal(o.CreatedAt)
}

// SnapshotTaskRecord is a task, and its result once the gateway has reported it.
type SnapshotTaskRecord struct {
	Header
	SnapshotTask
	// Entry is written to the journal when the gateway has carried out the task. It names the
	// client that requested the task.
	Entry  JournalEntry        `json:"entry"`
	Result *SnapshotTaskResult `json:"result,omitempty"`
	// Taken is the snapshot that the gateway has taken.
	Taken *Snapshot `json:"taken,omitempty"`
}

// SnapshotTaskKind is the operation that a client requests from a volume's gateway.
type SnapshotTaskKind string

// The kinds of snapshot tasks.
const (
	SnapshotCreate SnapshotTaskKind = "create"
	SnapshotDelete SnapshotTaskKind = "delete"
	// VolumeResize grows the disk. It changes no snapshot, but reaches the gateway as a snapshot
	// task.
	VolumeResize SnapshotTaskKind = "resize"
	// VolumeMove makes the gateway read the volume's stores again, because a move has been started
	// or reversed.
	VolumeMove SnapshotTaskKind = "move"
	// SnapshotHold protects a snapshot for a clone, and SnapshotRelease ends the protection. The
	// task's ID is the clone's volume ID.
	SnapshotHold    SnapshotTaskKind = "hold"
	SnapshotRelease SnapshotTaskKind = "release"
	// These are the steps of a snapshot that is part of a group.
	SnapshotPause SnapshotTaskKind = "pause"
	SnapshotTake  SnapshotTaskKind = "take"
	SnapshotAbort SnapshotTaskKind = "abort"
	// SnapshotFreeze precedes these steps for a policy that freezes the guest, and SnapshotThaw follows them.
	SnapshotFreeze SnapshotTaskKind = "freeze"
	SnapshotThaw   SnapshotTaskKind = "thaw"
)

// SnapshotTask is a client's request that only the volume's gateway can carry out.
type SnapshotTask struct {
	TaskID     string           `json:"-"` // part of the key
	Kind       SnapshotTaskKind `json:"kind"`
	SnapshotID string           `json:"snapshot_id,omitempty"`
	Name       string           `json:"name,omitempty"`
	SizeBytes  int64            `json:"size_bytes,omitempty"` // only for VolumeResize
	Reconnect  bool             `json:"reconnect,omitempty"`  // only for VolumeResize
	Epoch      int64            `json:"epoch,omitempty"`      // only for SnapshotPause
}

// String describes the operation, for error messages.
func (t *SnapshotTask) String() string {
	switch t.Kind {
	case VolumeResize:
		return fmt.Sprintf("resize the disk to %d bytes", t.SizeBytes)
	case VolumeMove:
		return "move the volume"
	case SnapshotPause:
		return "pause writes for snapshot " + t.Name
	case SnapshotFreeze, SnapshotThaw:
		return string(t.Kind) + " the guest"
	}
	return fmt.Sprintf("%s snapshot %s", t.Kind, t.Name)
}

// SnapshotTaskResult is the result of a snapshot task.
type SnapshotTaskResult struct {
	TaskID    string           `json:"-"`
	Kind      SnapshotTaskKind `json:"-"` // only for holds and releases
	NameTaken bool             `json:"name_taken,omitempty"`
	// Error says why the gateway could not carry out the task; "" if it did.
	Error string `json:"error,omitempty"`
}
