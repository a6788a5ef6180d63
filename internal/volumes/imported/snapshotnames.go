package imported

import "time"

// TimeLayout is that of the times in the names of snapshots.
const TimeLayout = "20060102T150405Z"

// BeforeRestore begins the name of the snapshot in which a restore in place keeps the former disk.
const BeforeRestore = "before-restore:"

// OwnSnapshot names a snapshot that a job takes for itself. The name follows from the job, so that a later owner finds
// the snapshot, and so do the job's creator and the API servers.
func OwnSnapshot(prefix, jobID string, createdAt time.Time) string {
	return prefix + createdAt.UTC().Format(TimeLayout) + ":" + jobID[max(len(jobID)-4, 0):]
}
