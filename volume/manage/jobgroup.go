package manage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// jobPart is how many bytes of a snapshot's ID are the same in all attempts of a job.
const jobPart = 12

// idOfAttempt returns the ID of a group's snapshot, which is the job's ID for it in the first
// attempt. Each attempt needs new IDs, because an ID pauses writes only once.
func idOfAttempt(planned string, attempt int32) uuid.UUID {
	id, _ := uuid.Parse(planned) // the server has made it
	binary.BigEndian.PutUint32(id[jobPart:], binary.BigEndian.Uint32(id[jobPart:])+uint32(attempt-1))
	return id
}

// snapshotGroup takes the snapshots of several volumes. It keeps no snapshot of an earlier owner,
// even if all exist: that owner may have begun to delete them.
func (j *job) snapshotGroup(ctx context.Context) (*openapi.JobResult, error) {
	var group []*groupMember
	shared := j.begin()
	for _, one := range j.Job.Volumes {
		c, err := findTarget(ctx, shared, one.VolumeID)
		if err != nil {
			return nil, err
		}
		if err := c.mayOpenIfIdle(); err != nil { // its gateway has stopped since the claim
			return nil, owner.Wait(err, true)
		}
		group = append(group, &groupMember{target: c, name: one.Snapshot, id: idOfAttempt(one.SnapshotID, j.Job.Attempts)})
	}
	if j.again() {
		for _, c := range group {
			if err := c.deleteEarlier(ctx); err != nil {
				return nil, err
			}
		}
	}
	if err := withIdleOpen(ctx, group, func() error { return j.snapshotInTime(ctx, group) }); err != nil {
		return nil, undoGroup(ctx, group, err)
	}
	result := &openapi.JobResult{Warnings: shared.Feedback.Warnings()}
	for _, c := range group {
		result.Snapshots, result.Served = append(result.Snapshots, c.made), result.Served || c.opened == nil
	}
	return result, nil
}

// mayOpenIfIdle returns an error if the volume is idle, and in a store that this owner must not use.
func (c *target) mayOpenIfIdle() error {
	for _, store := range c.volume.Stores {
		if c.volume.State != openapi.VolumeServed {
			if err := c.MayUse(store.URL); err != nil {
				return err
			}
		}
	}
	return nil
}

func (j *job) snapshotInTime(ctx context.Context, group []*groupMember) error {
	if err := j.inTime(); err != nil {
		return err
	}
	if deadline := j.deadline; !deadline.IsZero() {
		if j.freezes() {
			deadline = deadline.Add(guestTime)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	if j.freezes() {
		return j.snapshotFrozen(ctx, group)
	}
	return snapshotTogether(ctx, group)
}

// deleteEarlier deletes the snapshot that an earlier attempt of the job has taken. Only an idle
// volume itself knows of a snapshot whose owner has died.
func (c *groupMember) deleteEarlier(ctx context.Context) error {
	isEarlier := func(id uuid.UUID) bool {
		theirs, ours := imported.Frozen(id), imported.Frozen(c.id)
		return [jobPart]byte(theirs[:]) == [jobPart]byte(ours[:])
	}
	if c.volume.State != openapi.VolumeServed {
		return c.openGateway(ctx, "", func(g *gateway.Gateway) (err error) {
			for _, s := range g.Volume.Snapshots() {
				if err == nil && isEarlier(uuid.UUID(s.ID)) {
					_, err = g.Snapshots.Delete(ctx, s.ID)
				}
			}
			return err
		})
	}
	found, err := c.findSnapshot(ctx, c.name)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	earlier := groupMember{target: c.target, name: c.name}
	if earlier.id, _ = uuid.Parse(found.SnapshotID); isEarlier(earlier.id) {
		_, err = earlier.step(ctx, openapi.SnapshotTaskAbort)
	}
	return err
}

// rollbackGroup rolls several volumes back. From its first change on it never fails, but is repeated: the
// job's locks then keep guests from disks of different moments.
func (j *job) rollbackGroup(ctx context.Context) (*openapi.JobResult, error) {
	repeat := func(one openapi.JobVolume, err error) error {
		if ctx.Err() == nil {
			j.begin().Feedback.Waiting(fmt.Sprintf("the job keeps its volumes locked and repeats their rollback, until it succeeds or `graven job cancel %s --abandon` ends it. "+
				"The rollback of volume %s has failed: %v", j.Job.JobID, one.Name, err))
		}
		return owner.Retry(fmt.Errorf("the rollback of volume %s, which has failed and is repeated: %w", one.Name, err))
	}
	for _, one := range j.Job.Volumes {
		if err := j.checkRollback(ctx, one); err != nil && j.again() {
			return nil, repeat(one, err)
		} else if err != nil {
			return nil, err
		}
	}
	result := &openapi.JobResult{}
	for _, one := range j.Job.Volumes {
		r, err := j.Rollback(ctx, SnapshotName{one.VolumeID, one.SnapshotID}, RollbackOptions{})
		if err != nil {
			return nil, repeat(one, err)
		}
		result.Warnings, result.Snapshots = append(result.Warnings, r.Warnings...), append(result.Snapshots, r.Snapshot)
	}
	return result, nil
}

// checkRollback returns an error unless this owner can open a volume, and finds the snapshot there.
func (j *job) checkRollback(ctx context.Context, one openapi.JobVolume) error {
	c, err := findTarget(ctx, j.begin(), one.VolumeID)
	if err != nil {
		return err
	}
	if err := c.mayRollBack(); err != nil {
		return err
	}
	id, _ := format.ParseID(one.SnapshotID)
	c.rewrites = true
	return c.open(ctx, "", func(v *volume.Volume) error {
		if !slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return s.ID == id }) {
			return c.explain(volume.ErrNoSnapshot, one.Snapshot)
		}
		return nil
	})
}
