package store

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// MaxSnapshots is how many snapshots a volume can have. Their list then has about 200 KiB, and is one value in etcd; see snapshotChanges.
const MaxSnapshots = 1024

// snapshotTaskTTL is how long etcd keeps a snapshot task at least, if the server that waits for it dies.
const snapshotTaskTTL = 30 * time.Second

// Snapshot is a snapshot of a volume, as the volume's gateway has reported it.
type Snapshot struct {
	SnapshotID string    `json:"id"`
	Name       string    `json:"name"`
	CreatedAt  time.Time `json:"at"`
	SizeBytes  int64     `json:"size"`
	// AloneBytes is what the store keeps for this snapshot alone.
	AloneBytes int64 `json:"alone,omitempty"`
}

// SnapshotTaskKind is what a client wants of a volume's gateway.
type SnapshotTaskKind string

// The kinds of snapshot tasks.
const (
	SnapshotCreate SnapshotTaskKind = "create"
	SnapshotDelete SnapshotTaskKind = "delete"
	// VolumeResize makes the disk larger. It is no change of a snapshot, and goes the same way.
	VolumeResize SnapshotTaskKind = "resize"
	// VolumeMove has the gateway look at the volume's stores on record, since it shall move, or no longer.
	VolumeMove SnapshotTaskKind = "move"
	// SnapshotHold keeps a snapshot for a clone, whose volume ID is the task's, and SnapshotRelease does no longer.
	SnapshotHold    SnapshotTaskKind = "hold"
	SnapshotRelease SnapshotTaskKind = "release"
)

// SnapshotTask is a client's request that only the volume's gateway can carry out.
type SnapshotTask struct {
	TaskID     string           `json:"-"` // part of the key
	Kind       SnapshotTaskKind `json:"kind"`
	SnapshotID string           `json:"snapshot_id,omitempty"`
	Name       string           `json:"name,omitempty"`
	SizeBytes  int64            `json:"size_bytes,omitempty"` // only for VolumeResize
	Reconnect  bool             `json:"reconnect,omitempty"`  // the same
}

// String says what is to be done.
func (t *SnapshotTask) String() string {
	switch t.Kind {
	case VolumeResize:
		return fmt.Sprintf("resize the disk to %d bytes", t.SizeBytes)
	case VolumeMove:
		return "move the volume"
	}
	return fmt.Sprintf("%s snapshot %s", t.Kind, t.Name)
}

// SnapshotTaskResult is what became of a snapshot task.
type SnapshotTaskResult struct {
	TaskID    string           `json:"-"`
	Kind      SnapshotTaskKind `json:"-"` // counts only for those of clones
	NameTaken bool             `json:"name_taken,omitempty"`
	// Error says why the gateway could not carry out the task; "" if it did.
	Error string `json:"error,omitempty"`
}

// snapshotsRecord is the list of a volume's snapshots, the oldest first. Epoch and Number say which of two lists is newer.
type snapshotsRecord struct {
	version
	Epoch     uint64     `json:"epoch"`
	Number    int64      `json:"number"`
	Snapshots []Snapshot `json:"snapshots"`
	// Deleting and Waits are those of the SnapshotReport.
	Deleting []string `json:"deleting,omitempty"`
	Waits    bool     `json:"waits,omitempty"`
}

// snapshotTaskRecord is a task, and its result once the gateway has reported it.
type snapshotTaskRecord struct {
	version
	SnapshotTask
	// Entry is what the journal gets when the gateway has carried out the task. It names the client that wanted it.
	Entry  JournalEntry        `json:"entry"`
	Result *SnapshotTaskResult `json:"result,omitempty"`
	// Taken is the snapshot that the gateway has taken.
	Taken *Snapshot `json:"taken,omitempty"`
}

func snapshotTaskKey(volumeID, taskID string) string {
	return prefixSnapshotTasks + volumeID + "/" + taskID
}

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
