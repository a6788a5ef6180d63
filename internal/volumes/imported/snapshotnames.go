package imported

import (
	"encoding/hex"
	"time"
)

// TimeLayout is that of the times in the names of snapshots.
const TimeLayout = "20060102T150405Z"

// BeforeRestore begins the name of the snapshot in which a restore in place keeps the former disk.
const BeforeRestore = "before-restore:"

// OwnSnapshot names a snapshot that a job takes for itself. The name follows from the job, so that a later owner finds
// the snapshot, and so do the job's creator and the API servers.
func OwnSnapshot(prefix, jobID string, createdAt time.Time) string {
	return prefix + createdAt.UTC().Format(TimeLayout) + ":" + jobID[max(len(jobID)-4, 0):]
}

// momentBytes is how many bytes the IDs of the snapshots of one job have in common.
const momentBytes = 6

// MomentOf returns what the snapshots that one job has taken of several volumes have in common.
func MomentOf(id ID) string { return hex.EncodeToString(id[:momentBytes]) }

// InMoment returns the ID that a snapshot has in place of id if it is taken together with another one.
func InMoment(id, other ID) ID {
	copy(id[:momentBytes], other[:])
	return id
}
