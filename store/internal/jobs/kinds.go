package jobs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// admission checks a request against one existing volume, and completes the job's entry for that volume.
type admission func(*CreateJobRequest, *records.OwnVolume, *schema.JobVolume) error

// admissionOf returns nil if a kind has no check of its own.
func admissionOf(kind string) admission {
	return map[string]admission{
		"snapshot":        admitNewSnapshot,
		"delete_snapshot": admitSnapshotDeletion,
		"rollback":        admitSnapshot,
		"grow":            admitGrow,
		"shrink":          admitShrink,
		"rewrap":          admitRewrap,
		KindReconfigure:   admitReconfigure,
		view.KindFlatten:  admitFlatten,
		KindCompact:       admitCompact,
		KindBackup:        admitBackup,
		KindFollow:        admitFollow,
		KindDelete:        admitDelete,
	}[kind]
}

// KindDelete is the kind of the job that deletes a volume.
const KindDelete = "delete"

func admitNewSnapshot(r *CreateJobRequest, v *records.OwnVolume, to *schema.JobVolume) error {
	if refuse.IsUUID(r.Snapshot) {
		return refuse.Invalid("snapshot", "must not be a UUID, because snapshot IDs are UUIDs; choose another name")
	}
	if records.FindSnapshot(v.Snapshots, r.Snapshot) != nil && !v.Outdated { // else the job's owner finds out
		return fmt.Errorf("snapshot %s of volume %s: %w", r.Snapshot, v.Rec.Name, refuse.ErrNameTaken)
	}
	to.SnapshotID, to.Snapshot = uuid.NewString(), r.Snapshot
	return refuse.CheckSnapshotName("snapshot", r.Snapshot)
}

func admitSnapshot(r *CreateJobRequest, v *records.OwnVolume, to *schema.JobVolume) error {
	return chooseSnapshot(v, r.Snapshot, to)
}

func admitSnapshotDeletion(r *CreateJobRequest, v *records.OwnVolume, to *schema.JobVolume) error {
	found, err := v.SnapshotToDelete(r.Snapshot)
	if err != nil {
		return err
	}
	return chooseSnapshot(v, found.SnapshotID, to)
}

func chooseSnapshot(v *records.OwnVolume, idOrName string, to *schema.JobVolume) error {
	found, err := v.Snapshot(idOrName)
	if err != nil {
		return err
	}
	to.SnapshotID, to.Snapshot = found.SnapshotID, found.Name
	return nil
}

func admitGrow(r *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if r.SizeBytes < v.Rec.SizeBytes {
		return refuse.As(ErrLosesData, "volume %s has %d bytes, which is more than %d: "+
			"to cut off the end of its disk, use the kind shrink, or resize with \"shrink\": true", v.Rec.Name,
			v.Rec.SizeBytes, r.SizeBytes)
	}
	return refuse.CheckVolumeSize(r.SizeBytes)
}

func admitShrink(r *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if r.SizeBytes > v.Rec.SizeBytes {
		return refuse.Invalid("size_bytes", "must be at most %d, the size of volume %s, not %d; "+
			"to enlarge the volume, use the kind grow", v.Rec.SizeBytes, v.Rec.Name, r.SizeBytes)
	}
	return refuse.CheckVolumeSize(r.SizeBytes)
}

func admitFlatten(r *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if v.Rec.Origin == nil && !v.Rec.MayHavePlain() {
		return refuse.As(refuse.ErrConflict,
			"volume %s is no clone, or has been flattened: it depends on no other volume", v.Rec.Name)
	}
	if w := v.Log.WriterRec; view.IsGateway(w) && !takesJobs(&v.Log.Rec, r.Kind) {
		return refuse.As(ErrJobsUnavailable, "the gateway of volume %s on host %s can't flatten: "+
			"stop it first", v.Rec.Name, w.Host)
	}
	return nil
}

// KindReconfigure is the kind of the job that moves a volume to a new log.
const KindReconfigure = "reconfigure"

func admitReconfigure(r *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if w := v.Log.WriterRec; view.IsGateway(w) && !takesJobs(&v.Log.Rec, r.Kind) {
		return refuse.As(ErrJobsUnavailable, "the gateway of volume %s on host %s can't change its log: "+
			"stop it first", v.Rec.Name, w.Host)
	}
	return nil
}

func admitRewrap(_ *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if v.Rec.Keys == nil {
		return refuse.As(refuse.ErrConflict, "volume %s is not encrypted: copy it to an encrypted volume", v.Rec.Name)
	}
	return nil
}

func admitDelete(r *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if n := len(v.Snapshots); n > 0 && !r.WithSnapshots && v.Rec.DeletingSince.IsZero() {
		if n == 1 && view.IsDownloadName(v.ID, v.Snapshots[0].Name) {
			return refuse.As(ErrLosesData,
				"volume %s is being downloaded: wait for the download's end, or set with_snapshots", v.Rec.Name)
		}
		return refuse.As(ErrLosesData,
			"volume %s has %s, such as %s: delete its snapshots first, or set with_snapshots",
			v.Rec.Name, words.Count(uint64(n), "snapshot"), v.Snapshots[0].Name)
	}
	return nil
}

// takesJobs reports whether the log's newest writer claims the jobs of a kind.
func takesJobs(l *schema.LogRecord, kind string) bool {
	return slices.Contains(strings.Split(l.TakesJobs, ","), kind)
}
