package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// restoreUndoTime is how long an owner tries to undo a job, before another owner may try.
const restoreUndoTime = 10 * time.Minute

// undoIfEnded undoes a restore that is about to end with an error, also the work of its earlier owners. It returns the
// error that the owner reports. If the cluster is in the way, the job goes on: its lock must outlast the half disk.
func (j *job) undoIfEnded(ctx context.Context, failed error) error {
	if !jobkind.Of(j.Job.Kind).Undoes || failed == nil {
		return failed
	}
	if !owner.Ends(ctx, failed) {
		return owner.LeftUndone(failed)
	}
	undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreUndoTime)
	defer cancel()

	undo := j.putFormerBack
	if j.Job.Kind == openapi.JobRestore {
		undo = j.dropPartial
	}
	c, err := findTarget(undoing, j.begin(), j.volume.VolumeID)
	if err == nil {
		err = undo(undoing, c)
	}
	switch classify(undoing, &err); {
	case err == nil, errors.Is(err, ErrNotFound): // the job has created no volume, or has not changed the disk
	case !owner.Ends(undoing, j.verdictOn(err, j.cluster.Owner)):
		return owner.NotUndone(err)
	default:
		j.begin().Feedback.Warnf("%v", err) // a cancelled job has no error of its owner
		return fault.AddHint(failed, err.Error())
	}
	return failed
}

// dropPartial deletes the volume of a restore, unless its disk is complete. An owner that was lost right after the
// volume's creation has left neither a mark nor the backup's snapshot. A standby is complete only with its role: until
// then it is a second primary, with policies.
func (j *job) dropPartial(ctx context.Context, c *target) error {
	lacksRole := j.request.Standby && (c.volume.Protection == nil || !c.volume.Protection.Standby)
	if c.volume.UnfinishedImport == nil && !lacksRole {
		if has, err := c.listSnapshots(ctx); err != nil || len(has) > 0 {
			return err
		}
	}
	if err := deleteVolume(ctx, c.Cluster, &c.volume, false); err != nil {
		return fmt.Errorf("volume %s has only a part of the backup, and was not deleted: %w", c.volume.Name, err)
	}
	return nil
}

// putFormerBack rolls the volume of a restore in place back.
func (j *job) putFormerBack(ctx context.Context, c *target) error {
	name := SnapshotName{c.volume.Name, j.ownSnapshotName(beforeRestore)}
	former, err := c.findSnapshot(ctx, name.Snapshot)
	if err != nil {
		return err
	}
	if err := c.rollBack(ctx, former); err != nil {
		return fmt.Errorf("the former disk of volume %s was not put back: %w; "+
			"`graven volume snapshot rollback %s` puts it back", name.Volume, err, name)
	}
	c.Feedback.Infof("The disk of volume %s is as before; you can delete snapshot %s.", name.Volume, name)
	return nil
}
