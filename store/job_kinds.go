package store

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/schema"
)

// jobKind has the rules for the jobs of a kind.
type jobKind struct {
	long      bool // later short jobs run beside it
	exclusive bool // it locks its volumes, because a repetition would destroy later writes
	stoppable bool // its owner can stop at any point, and leaves the disk as it was
	once      bool // it can't be repeated, so it fails if its owner stops; see job_failed.go
	// byTask says that any gateway does the work as a task, so an agent needs no access to the store
	// of a served volume. beside says that an agent with that access does the work beside a gateway.
	byTask, beside bool
	// admit checks the request against one existing volume, and completes the job's entry for it.
	admit func(*CreateJobRequest, *snapshotVolume, *JobVolume) error
}

// jobKindOf returns the rules for a kind, and false if this release does not know the kind.
func jobKindOf(kind string) (jobKind, bool) {
	switch kind {
	case "create", "clone":
		return jobKind{}, true
	case "snapshot":
		return jobKind{byTask: true, admit: admitNewSnapshot}, true
	case "delete_snapshot":
		return jobKind{byTask: true, admit: admitSnapshotDeletion}, true
	case "grow":
		return jobKind{byTask: true, admit: admitGrow}, true
	case "move":
		return jobKind{long: true, byTask: true}, true
	case "check":
		return jobKind{long: true, stoppable: true, beside: true}, true
	case kindFlatten:
		return jobKind{long: true, stoppable: true, admit: admitFlatten}, true
	case "rollback":
		return jobKind{exclusive: true, admit: admitSnapshot}, true
	case "shrink":
		return jobKind{exclusive: true, admit: admitShrink}, true
	case "import":
		return jobKind{exclusive: true, once: true}, true
	case "upgrade", "recover":
		return jobKind{exclusive: true}, true
	case kindDelete:
		return jobKind{exclusive: true, admit: admitDelete}, true
	}
	return jobKind{}, false
}

const kindDelete = "delete"

func admitNewSnapshot(r *CreateJobRequest, v *snapshotVolume, to *JobVolume) error {
	if isUUID(r.Snapshot) {
		return invalid("snapshot", "must not be a UUID, because snapshot IDs are UUIDs; choose another name")
	}
	if findSnapshot(v.snapshots, r.Snapshot) != nil && !v.outdated { // else the job's owner finds out
		return fmt.Errorf("snapshot %s of volume %s: %w", r.Snapshot, v.rec.Name, ErrNameTaken)
	}
	to.SnapshotID, to.Snapshot = uuid.NewString(), r.Snapshot
	return checkSnapshotName("snapshot", r.Snapshot)
}

func admitSnapshot(r *CreateJobRequest, v *snapshotVolume, to *JobVolume) error {
	return chooseSnapshot(v, r.Snapshot, to)
}

func admitSnapshotDeletion(r *CreateJobRequest, v *snapshotVolume, to *JobVolume) error {
	found, err := v.snapshotToDelete(r.Snapshot)
	if err != nil {
		return err
	}
	return chooseSnapshot(v, found.SnapshotID, to)
}

func chooseSnapshot(v *snapshotVolume, idOrName string, to *JobVolume) error {
	found, err := v.snapshot(idOrName)
	if err != nil {
		return err
	}
	to.SnapshotID, to.Snapshot = found.SnapshotID, found.Name
	return nil
}

func admitGrow(r *CreateJobRequest, v *snapshotVolume, _ *JobVolume) error {
	if r.SizeBytes < v.rec.SizeBytes {
		return &messageError{ErrLosesData, fmt.Sprintf("volume %s has %d bytes, which is more than %d: to cut off the end of its disk, use the kind shrink, or resize with \"shrink\": true", v.rec.Name, v.rec.SizeBytes, r.SizeBytes)}
	}
	return checkVolumeSize(r.SizeBytes)
}

func admitShrink(r *CreateJobRequest, v *snapshotVolume, _ *JobVolume) error {
	if r.SizeBytes > v.rec.SizeBytes {
		return invalid("size_bytes", "must be at most %d, the size of volume %s, not %d; to enlarge the volume, use the kind grow", v.rec.SizeBytes, v.rec.Name, r.SizeBytes)
	}
	return checkVolumeSize(r.SizeBytes)
}

func admitFlatten(r *CreateJobRequest, v *snapshotVolume, _ *JobVolume) error {
	if v.rec.Origin == nil {
		return &messageError{ErrConflict, fmt.Sprintf("volume %s is no clone, or has been flattened: it depends on no other volume", v.rec.Name)}
	}
	if w := v.log.writerRec; isGateway(w) && !takesJobs(&v.log.rec, r.Kind) {
		return &messageError{ErrJobsUnavailable, fmt.Sprintf("the gateway of volume %s on host %s can't flatten: upgrade it to 0.9.0 or later, or stop it", v.rec.Name, w.Host)}
	}
	return nil
}

func admitDelete(r *CreateJobRequest, v *snapshotVolume, _ *JobVolume) error {
	if n := len(v.snapshots); n > 0 && !r.WithSnapshots && v.rec.DeletingSince.IsZero() {
		if n == 1 && isDownloadName(v.id, v.snapshots[0].Name) {
			return &messageError{ErrLosesData, fmt.Sprintf(
				"volume %s is being downloaded: wait for the download's end, or set with_snapshots", v.rec.Name)}
		}
		return &messageError{ErrLosesData, fmt.Sprintf(
			"volume %s has %s, such as %s: delete its snapshots first, or set with_snapshots",
			v.rec.Name, words.Count(uint64(n), "snapshot"), v.snapshots[0].Name)}
	}
	return nil
}

// isGateway reports whether a writer serves its volume.
func isGateway(w *schema.WriterRecord) bool {
	return w != nil && !w.Recovering && w.Name != commandName
}

// takesJobs reports whether the log's newest writer claims the jobs of a kind.
func takesJobs(l *schema.LogRecord, kind string) bool {
	return slices.Contains(strings.Split(l.TakesJobs, ","), kind)
}
