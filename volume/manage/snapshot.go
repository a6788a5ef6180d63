package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
)

// SnapshotResult is the result of [Manager.CreateSnapshot] and [Manager.Rollback].
type SnapshotResult struct {
	Result
	Snapshot openapi.Snapshot
}

// CreateSnapshot takes a crash-consistent snapshot, with every write that has been acknowledged.
func (m *Manager) CreateSnapshot(ctx context.Context, name SnapshotName) (_ *SnapshotResult, err error) {
	defer classify(ctx, &err)
	if err := name.checkNew(); err != nil {
		return nil, err
	}
	c, err := findTarget(ctx, m.begin(), name.Volume)
	if err != nil {
		return nil, err
	}
	var made openapi.Snapshot
	err = m.do(ctx, c.Cluster, operation{
		request: openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: c.volume.VolumeID, Snapshot: name.Snapshot},
		work: func(ctx context.Context, job *openapi.Job) (_ *openapi.JobResult, err error) {
			id := format.ID(uuid.New())
			if job != nil { // by this ID, a later owner knows the snapshot
				id, _ = format.ParseID(job.Volumes[0].SnapshotID)
			}
			made, err = c.createSnapshot(ctx, id, name.Snapshot)
			return &openapi.JobResult{Snapshots: []openapi.Snapshot{made}, Served: c.isServed()}, c.explain(err, name.Snapshot)
		},
		adopt: func(ctx context.Context, job *openapi.Job) error {
			found, err := c.findSnapshot(ctx, job.Volumes[0].SnapshotID)
			if err == nil {
				made = *found
			}
			return err
		},
	})
	if err != nil {
		return nil, err
	}
	return &SnapshotResult{c.result(), made}, nil
}

// createSnapshot uses id only if it opens the volume.
func (c *target) createSnapshot(ctx context.Context, id format.ID, name string) (openapi.Snapshot, error) {
	if c.volume.State == openapi.VolumeServed {
		if made, err := c.askForSnapshot(ctx, name); !openapi.IsProblem(err, openapi.ProblemNotServed) {
			return made, err
		}
	}
	return c.snapshotIdle(ctx, id, name, func() error { return nil })
}

// snapshotIdle opens the volume, and takes the snapshot unless it exists. inTime may refuse a new snapshot.
func (c *target) snapshotIdle(
	ctx context.Context, id format.ID, name string, inTime func() error,
) (openapi.Snapshot, error) {
	var made volume.SnapshotInfo
	err := c.open(ctx, "", func(v *volume.Volume) (err error) {
		if u := gateway.UnfinishedImport(v); u != nil {
			return gateway.RefuseUnfinished(c.volume.Name, u)
		}
		exists := slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return s.ID == id })
		if err := inTime(); err != nil && !exists {
			return err
		}
		made, err = v.TakeSnapshot(ctx, id, name)
		return err
	})
	return snapshotOf(made), err
}

// askForSnapshot has the volume's gateway take a snapshot.
func (c *target) askForSnapshot(ctx context.Context, name string) (openapi.Snapshot, error) {
	key := uuid.NewString()
	got, err := apicall.Answer[openapi.Snapshot](c.API.CreateSnapshotWithResponse(ctx, c.volume.VolumeID,
		&openapi.CreateSnapshotParams{IdempotencyKey: &key}, openapi.CreateSnapshotRequest{Name: name}, apicall.AsStep))
	return got, err
}

func snapshotOf(s volume.SnapshotInfo) openapi.Snapshot {
	return openapi.Snapshot{SnapshotID: s.ID.String(), Name: s.Name, CreatedAt: s.Time.UTC(), SizeBytes: int64(s.Size), AloneBytes: int64(s.Alone)}
}

// DeleteSnapshots deletes snapshots of a volume, in order. If any of them does not exist, it
// deletes none. It returns the names of the deleted snapshots, also with an error.
func (m *Manager) DeleteSnapshots(ctx context.Context, name string, snapshots ...string) (deleted []string, err error) {
	defer classify(ctx, &err)
	c, err := findTarget(ctx, m.begin(), name)
	if err != nil {
		return nil, err
	}
	op := operation{
		work: func(ctx context.Context, _ *openapi.Job) (*openapi.JobResult, error) {
			err := c.deleteSnapshots(ctx, snapshots, func(name string) { deleted = append(deleted, name) })
			return &openapi.JobResult{Served: c.isServed()}, err
		},
		adopt: func(_ context.Context, job *openapi.Job) error {
			deleted = []string{job.Volumes[0].Snapshot}
			return nil
		},
	}
	if len(snapshots) == 1 { // a job has one snapshot, and one job for each would open the volume each time
		op.request = openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: c.volume.VolumeID, Snapshot: snapshots[0]}
	}
	err = m.do(ctx, c.Cluster, op)
	return deleted, err
}

// deleteSnapshots calls removed after each deletion.
func (c *target) deleteSnapshots(ctx context.Context, names []string, removed func(name string)) error {
	if err := c.refresh(ctx); err != nil { // in a restored list, a name may stand for a former snapshot
		return err
	}
	var left []*openapi.Snapshot
	for _, name := range names {
		s, err := c.findSnapshot(ctx, name)
		if err != nil {
			return err
		}
		left = append(left, s)
	}
	if err := c.wantNoAnchor(ctx, left); err != nil {
		return err
	}
	for ; len(left) > 0 && c.volume.State == openapi.VolumeServed; left = left[1:] {
		_, err := apicall.Checked(c.API.DeleteSnapshotWithResponse(ctx, c.volume.VolumeID, left[0].SnapshotID, nil,
			apicall.AsStep))
		if openapi.IsProblem(err, openapi.ProblemNotServed) {
			break
		}
		if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) { // deleted already, by this request if its first answer was lost
			return c.explain(err, left[0].Name)
		}
		removed(left[0].Name)
	}
	if len(left) == 0 {
		return nil
	}
	ids := make([]format.ID, len(left))
	for i, s := range left {
		ids[i], _ = format.ParseID(s.SnapshotID)
	}
	return c.openGateway(ctx, "", func(g *gateway.Gateway) error {
		n, err := g.Snapshots.Delete(ctx, ids...)
		for _, s := range left[:n] {
			removed(s.Name)
		}
		if err != nil {
			return c.explain(err, left[n].Name)
		}
		return nil
	})
}

// findSnapshot returns the snapshot of this name or ID.
func (c *target) findSnapshot(ctx context.Context, name string) (*openapi.Snapshot, error) {
	found, err := c.listedSnapshot(ctx, name)
	if !errors.Is(err, ErrNotFound) {
		return found, err
	}
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	return c.listedSnapshot(ctx, name)
}

// refresh reconciles the volume if etcd was restored during the operation.
func (c *target) refresh(ctx context.Context) error {
	now, err := c.Find(ctx, c.volume.VolumeID)
	if err != nil || !now.Unreconciled {
		return err
	}
	if now, err = findCurrent(ctx, c.Cluster, now.VolumeID); err == nil {
		c.volume = now
	}
	return err
}

func (c *target) listSnapshots(ctx context.Context) ([]openapi.Snapshot, error) {
	list, err := apicall.Answer[openapi.SnapshotList](c.API.ListSnapshotsWithResponse(ctx, c.volume.VolumeID))
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

func (c *target) listedSnapshot(ctx context.Context, name string) (*openapi.Snapshot, error) {
	list, err := c.listSnapshots(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(list, func(s openapi.Snapshot) bool { return s.Name == name || s.SnapshotID == name })
	if i < 0 {
		return nil, c.explain(volume.ErrNoSnapshot, name)
	}
	return &list[i], nil
}

// explain adds what to do to the error of a change of a snapshot.
func (c *target) explain(err error, name string) error {
	v := c.volume.Name
	old := c.volume.Report != nil && c.volume.Report.FormatVersion == 1
	switch {
	case errors.Is(err, volume.ErrNoSnapshot):
		return fault.WithHint(fault.Mark(fmt.Errorf("volume %s has no snapshot %s", v, name), ErrNotFound), "`graven volume snapshot ls %s` lists them", v)
	case errors.Is(err, volume.ErrFull):
		return fault.WithHint(err, "delete snapshots (`graven volume snapshot ls %s`) or other volumes, or give the store more room; then repeat the command", v)
	case errors.Is(err, volume.ErrSnapshotExists), openapi.IsProblem(err, openapi.ProblemNameTaken):
		return fault.WithHint(fault.Mark(fmt.Errorf("volume %s has a snapshot %s already", v, name), ErrExists), "choose another name, or delete the existing snapshot with `graven volume snapshot rm %s@%s`", v, name)
	case openapi.IsProblem(err, openapi.ProblemGatewaySilent):
		return fault.WithHint(err, "if the gateway has crashed, repeat the command when its lease has expired")
	case old && (openapi.IsProblem(err, openapi.ProblemConflict) || errors.Is(err, volume.ErrSnapshots)):
		return fault.WithHint(err, "the volume has format 1: upgrade its gateway, and restart it")
	case c.volume.SnapshotCount >= volume.MaxSnapshots && (openapi.IsProblem(err, openapi.ProblemConflict) || errors.Is(err, volume.ErrSnapshots)):
		return fault.WithHint(err, "delete some first: `graven volume snapshot ls %s` lists them, and `graven volume snapshot rm` takes several", v)
	}
	return err
}
