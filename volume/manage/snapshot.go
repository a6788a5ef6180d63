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
	"github.com/gravenio/graven/volume/internal/gateway"
)

// SnapshotResult is the result of [Manager.CreateSnapshot] and [Manager.Rollback].
type SnapshotResult struct {
	Result
	Snapshot openapi.Snapshot
}

// CreateSnapshot takes a crash-consistent snapshot, with every write that has been acknowledged.
// It first upgrades an idle volume that has the format of release 0.2.0.
func (m *Manager) CreateSnapshot(ctx context.Context, name SnapshotName) (_ *SnapshotResult, err error) {
	defer classify(ctx, &err)
	if err := name.checkNew(); err != nil {
		return nil, err
	}
	c, err := findTarget(ctx, m.begin(), name.Volume)
	if err != nil {
		return nil, err
	}
	made, err := c.createSnapshot(ctx, name.Snapshot)
	if err != nil {
		return nil, c.explain(err, name.Snapshot)
	}
	return &SnapshotResult{c.result(), made}, nil
}

func (c *target) createSnapshot(ctx context.Context, name string) (openapi.Snapshot, error) {
	if c.volume.State == openapi.VolumeServed {
		key := uuid.NewString()
		rsp, err := apicall.Checked(c.API.CreateSnapshotWithResponse(ctx, c.volume.VolumeID,
			&openapi.CreateSnapshotParams{IdempotencyKey: &key}, openapi.CreateSnapshotRequest{Name: name}))
		if err == nil {
			return apicall.Decoded[openapi.Snapshot](rsp.Body)
		}
		if !openapi.IsProblem(err, openapi.ProblemNotServed) {
			return openapi.Snapshot{}, apicall.OlderServer(err)
		}
	}
	var made volume.SnapshotInfo
	c.upgrades = true
	err := c.open(ctx, "", func(v *volume.Volume) (err error) {
		if u := gateway.UnfinishedImport(v); u != nil {
			return gateway.RefuseUnfinished(c.volume.Name, u)
		}
		made, err = v.TakeSnapshot(ctx, format.ID(uuid.New()), name)
		return err
	})
	return openapi.Snapshot{
		SnapshotID: made.ID.String(), Name: made.Name, CreatedAt: made.Time.UTC(), SizeBytes: int64(made.Size), AloneBytes: int64(made.Alone),
	}, err
}

// DeleteSnapshots deletes snapshots of a volume, in order. If any of them does not exist, it
// deletes none. It returns the names of the deleted snapshots, also with an error.
func (m *Manager) DeleteSnapshots(ctx context.Context, name string, snapshots ...string) (deleted []string, err error) {
	defer classify(ctx, &err)
	c, err := findTarget(ctx, m.begin(), name)
	if err == nil {
		err = c.deleteSnapshots(ctx, snapshots, func(name string) { deleted = append(deleted, name) })
	}
	return deleted, err
}

// deleteSnapshots calls removed after each deletion.
func (c *target) deleteSnapshots(ctx context.Context, names []string, removed func(name string)) error {
	var left []*openapi.Snapshot
	for _, name := range names {
		s, err := c.findSnapshot(ctx, name)
		if err != nil {
			return err
		}
		left = append(left, s)
	}
	for ; len(left) > 0 && c.volume.State == openapi.VolumeServed; left = left[1:] {
		_, err := apicall.Checked(c.API.DeleteSnapshotWithResponse(ctx, c.volume.VolumeID, left[0].SnapshotID))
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
	rsp, err := apicall.Checked(c.API.ListSnapshotsWithResponse(ctx, c.volume.VolumeID))
	if err != nil {
		return nil, apicall.OlderServer(err)
	}
	list, err := apicall.Decoded[openapi.SnapshotList](rsp.Body)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(list.Items, func(s openapi.Snapshot) bool { return s.Name == name || s.SnapshotID == name })
	if i < 0 {
		return nil, c.explain(volume.ErrNoSnapshot, name)
	}
	return &list.Items[i], nil
}

// explain adds what to do to the error of a change of a snapshot.
func (c *target) explain(err error, name string) error {
	v := c.volume.Name
	old := c.volume.Report != nil && c.volume.Report.FormatVersion > 0 && c.volume.Report.FormatVersion < newestFormat
	switch {
	case errors.Is(err, volume.ErrNoSnapshot):
		return fault.WithHint(fault.Mark(fmt.Errorf("volume %s has no snapshot %s", v, name), ErrNotFound), "`graven volume snapshot ls %s` lists them", v)
	case errors.Is(err, volume.ErrFull):
		return fault.WithHint(err, "delete snapshots (`graven volume snapshot ls %s`) or other volumes, or give the store more room; then repeat the command", v)
	case errors.Is(err, volume.ErrSnapshotExists), openapi.IsProblem(err, openapi.ProblemNameTaken):
		return fault.WithHint(fault.Mark(fmt.Errorf("volume %s has a snapshot %s already", v, name), ErrExists), "choose another name, or delete the existing snapshot with `graven volume snapshot rm %s@%s`", v, name)
	case openapi.IsProblem(err, openapi.ProblemGatewaySilent):
		return fault.WithHint(err, "if its gateway, or the API server that the gateway uses, is older than 0.4.0, upgrade and restart it; if the gateway has crashed, repeat the command when its lease has expired")
	case old && (openapi.IsProblem(err, openapi.ProblemConflict) || errors.Is(err, volume.ErrSnapshots)):
		return fault.WithHint(err, "the volume has the format of release 0.2.0: stop its gateway, run `graven volume upgrade %s`, and start it again", v)
	case c.volume.SnapshotCount >= volume.MaxSnapshots && (openapi.IsProblem(err, openapi.ProblemConflict) || errors.Is(err, volume.ErrSnapshots)):
		return fault.WithHint(err, "delete some first: `graven volume snapshot ls %s` lists them, and `graven volume snapshot rm` takes several", v)
	}
	return err
}
