package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// snapshot takes the snapshot with the job's ID, unless an earlier owner has done so.
func (j *job) snapshot(ctx context.Context) (*openapi.JobResult, error) {
	if len(j.Job.Volumes) > 1 || j.freezes() {
		return j.snapshotGroup(ctx)
	}
	c, err := findTarget(ctx, j.begin(), j.volume.VolumeID)
	if err != nil {
		return nil, err
	}
	var made openapi.Snapshot
	served := c.volume.State == openapi.VolumeServed
	if served {
		made, err = j.snapshotServed(ctx, c)
	} else {
		made, err = j.snapshotIdle(ctx, c)
	}
	if err != nil {
		return nil, c.explain(err, j.volume.Snapshot)
	}
	return &openapi.JobResult{Warnings: c.Feedback.Warnings(), Snapshots: []openapi.Snapshot{made}, Served: served}, nil
}

// inTime returns an error after the job's deadline: its creator has thawed the file system by then.
func (j *job) inTime() error {
	if j.deadline.IsZero() || time.Now().Before(j.deadline) {
		return nil
	}
	err := fmt.Errorf("snapshot %s of volume %s was not begun before the job's deadline", j.volume.Snapshot, j.volume.Name)
	return owner.Fail(openapi.ProblemJobExpired, fault.WithHint(err, "start the job again, if necessary with a larger deadline_seconds"))
}

// snapshotServed asks the volume's gateway. The server gives the snapshot the job's ID.
func (j *job) snapshotServed(ctx context.Context, c *target) (openapi.Snapshot, error) {
	if j.again() {
		switch made, err := c.findSnapshot(ctx, j.volume.SnapshotID); {
		case err == nil:
			return *made, nil
		case !errors.Is(err, ErrNotFound):
			return openapi.Snapshot{}, err
		}
	}
	if err := j.inTime(); err != nil {
		return openapi.Snapshot{}, err
	}
	if !j.deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, j.deadline) // the next owner looks whether the snapshot exists
		defer cancel()
	}
	return c.askForSnapshot(ctx, j.volume.Snapshot)
}

// snapshotIdle opens the volume even after the deadline if there was an earlier owner: only the
// volume knows whether that owner has taken the snapshot.
func (j *job) snapshotIdle(ctx context.Context, c *target) (openapi.Snapshot, error) {
	if err := j.inTime(); err != nil && !j.again() {
		return openapi.Snapshot{}, err
	}
	id, _ := format.ParseID(j.volume.SnapshotID)
	return c.snapshotIdle(ctx, id, j.volume.Snapshot, j.inTime)
}

// deleteSnapshot is done if the snapshot is gone.
func (j *job) deleteSnapshot(ctx context.Context) (*openapi.JobResult, error) {
	c, err := findTarget(ctx, j.begin(), j.volume.VolumeID)
	if err != nil {
		return nil, err
	}
	if err := c.deleteSnapshots(ctx, []string{j.volume.SnapshotID}, func(string) {}); err != nil && !errors.Is(err, ErrNotFound) {
		return nil, err
	}
	return &openapi.JobResult{Warnings: c.Feedback.Warnings(), Served: c.volume.State == openapi.VolumeServed}, nil
}
