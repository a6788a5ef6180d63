package jobs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// An upload can't be repeated. If its owner stops, the job keeps its lock, and gets one more owner, which only
// frees the received data and then fails the job.

// CleanupTime is how long such a job waits for that owner.
const CleanupTime = 10 * time.Second

// needsCleanup reports whether a job that has no owner is an upload that has had an owner.
func needsCleanup(rec *schema.JobRecord) bool {
	kind := jobkind.Of(rec.Kind)
	return kind.Once && rec.Attempts > 0
}

// A cancelled restore must leave no half of a disk. Its owner sees to that, but may be lost. The job then keeps its
// lock, so that no guest writes before the former disk is back, and gets an owner that only undoes the work. That
// owner needs no target.

// needsUndo reports whether a job that has no owner was cancelled after it may have changed its volume.
func needsUndo(rec *schema.JobRecord) bool {
	return rec.Cancelling && rec.Attempts > 0 && jobkind.Of(rec.Kind).Undoes
}

// claimedAs returns the kind that a claim must name to get a job.
func claimedAs(rec *schema.JobRecord) string {
	switch {
	case needsCleanup(rec):
		return imported.CleanupKind
	case needsUndo(rec):
		return jobkind.Undo
	case rec.OfGuest:
		return jobkind.Guest
	}
	return rec.Kind
}

// endOfOrphan returns how a job ends that has waited in vain for another owner.
func endOfOrphan(rec *schema.JobRecord) *jobEnd {
	switch {
	case needsCleanup(rec):
		return endOfUpload(rec)
	case needsUndo(rec):
		return &jobEnd{JobFailed, problemUnknown, "a client has cancelled the job, but no agent can undo its work"}
	}
	return &jobEnd{JobFailed, problemUnknown, "the job's command has died, and no agent can take the job, so its work may be done wholly, partly or not at all: repeat the command"}
}

func endOfUpload(rec *schema.JobRecord) *jobEnd {
	return &jobEnd{JobFailed, problemFailed, fmt.Sprintf("the job's owner, %s, has stopped, so the disk of volume %s may be incomplete: repeat the upload", rec.Owner, rec.Volumes[0].Name)}
}

// detailOf returns why a job has not succeeded. If no owner has said what has become of the volume, it adds
// which room the job's work still takes, and the command that frees that room.
func (t *Table) detailOf(id string, rec *schema.JobRecord) string {
	if rec.Problem == "" || rec.Problem != problemCancelled && rec.EndedBy != "" || len(rec.Volumes) != 1 ||
		rec.Apart {
		return rec.Detail
	}
	v := t.Volumes[rec.Volumes[0].VolumeID]
	switch exists := v != nil && v.Rec != nil && v.Rec.DeletingSince.IsZero(); {
	case !exists && !rec.Creates && rec.Kind != KindDelete:
		return "the job was not completed, and volume " + rec.Volumes[0].Name + " has been deleted"
	case !exists, rec.Attempts == 0:
		return rec.Detail
	}
	former := imported.OwnSnapshot(imported.BeforeRestore, id, rec.CreatedAt)
	if jobkind.Of(rec.Kind).Undoes && hasLaterImport(v, former, rec) {
		return rec.Detail
	}
	return rec.Detail + cmp.Or(formerDiskOf(v, former, rec), roomKeptBy(v, rec.Kind))
}

// hasLaterImport reports whether the volume's disk has been replaced since a restore, or is being replaced. Advice to
// go back to the disk before that restore would then drop the writes between the two.
func hasLaterImport(v *view.VolumeRow, former string, rec *schema.JobRecord) bool {
	const skew = time.Minute // between the clocks of an agent and an API server
	own := slices.IndexFunc(v.Snapshots, func(s schema.Snapshot) bool { return s.Name == former })
	return slices.ContainsFunc(v.Snapshots[own+1:], func(s schema.Snapshot) bool {
		id, _ := uuid.Parse(s.SnapshotID) // it was checked when it was reported
		if imported.IsMark(id) {
			return s.CreatedAt.After(rec.EndedAt.Add(skew))
		}
		return own >= 0 && strings.HasPrefix(s.Name, imported.BeforeRestore)
	})
}

// formerDiskOf names the snapshot of a restore in place that was not undone. The mark of its import would not do: it
// may have what an earlier owner has restored, or have given the former disk up for room, or be gone.
func formerDiskOf(v *view.VolumeRow, former string, rec *schema.JobRecord) string {
	if !slices.ContainsFunc(v.Snapshots, func(s schema.Snapshot) bool { return s.Name == former }) {
		return ""
	}
	advice := fmt.Sprintf("`graven volume snapshot rollback %s@%s` puts the former disk back", v.Rec.Name, former)
	switch {
	case v.UnfinishedImport() != nil:
		return "; the disk has only a part of the backup, and " + advice
	case rec.Problem == problemUnknown:
		return "; " + advice
	}
	return ""
}

func roomKeptBy(v *view.VolumeRow, kind string) string {
	name := v.Rec.Name
	switch upload := v.UnfinishedImport(); {
	case kind == "import" && upload != nil && upload.RollbackTo != "":
		return fmt.Sprintf("; the store keeps the received data until another upload replaces them, or `graven volume snapshot rollback %s@%s` frees them", name, upload.RollbackTo)
	case kind == "import" && upload != nil:
		return fmt.Sprintf("; the store keeps the received data until another upload replaces them, or `graven volume rm %s` frees them", name)
	case jobkind.Of(kind).Undoes && upload != nil:
		return fmt.Sprintf("; volume %s has only a part of the backup, and is not served", name)
	case kind == view.KindFlatten && v.Rec.Origin != nil:
		return fmt.Sprintf("; the clone keeps the copies that a checkpoint names: `graven volume flatten %s` continues, and only `graven volume rm %[1]s` frees them", name)
	case kind == "move" && v.Rec.IsMoving():
		return fmt.Sprintf("; %s keeps what was copied: `graven volume move %s --store %s` calls the move off, "+
			"and frees it", v.Rec.Stores[1].URL, name, v.Rec.Stores[0].URL)
	}
	return ""
}
