package manage

import (
	"context"
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
)

// RollbackOptions configure [Manager.Rollback].
type RollbackOptions struct {
	// Confirm, unless nil, is called after all checks. Its error ends the operation.
	Confirm func(ctx context.Context, volume string, to *openapi.Snapshot) error
}

// Rollback makes a disk what it was when a snapshot was taken. All snapshots stay. No gateway may
// serve the volume, and no guest may wait for a gateway.
func (m *Manager) Rollback(ctx context.Context, name SnapshotName, o RollbackOptions) (_ *SnapshotResult, err error) {
	defer classify(ctx, &err)
	c, err := findTarget(ctx, m.begin(), name.Volume)
	if err != nil {
		return nil, err
	}
	if err := c.mayRollBack(); err != nil {
		return nil, err
	}
	to, err := c.findSnapshot(ctx, name.Snapshot)
	if err == nil && o.Confirm != nil {
		err = o.Confirm(ctx, c.volume.Name, to)
	}
	if err == nil {
		err = m.do(ctx, c.Cluster, operation{
			request: openapi.JobRequest{Kind: openapi.JobRollback, Volume: c.volume.VolumeID, Snapshot: to.SnapshotID},
			work: func(ctx context.Context, _ *openapi.Job) (*openapi.JobResult, error) {
				return &openapi.JobResult{Snapshots: []openapi.Snapshot{*to}}, c.rollBack(ctx, to)
			},
		})
	}
	if err != nil {
		return nil, err
	}
	return &SnapshotResult{c.result(), *to}, nil
}

// mayRollBack returns an error while a gateway serves the volume, or a guest may wait for a gateway: the guest would continue with the newer disk in its caches.
func (c *target) mayRollBack() error {
	if err := c.MayRewrite(&c.volume, ""); err != nil {
		return err
	}
	if c.volume.State != openapi.VolumeServed || c.volume.Log.Writer == nil {
		return nil
	}
	w := c.volume.Log.Writer
	if w.Name == apicall.CommandWriter {
		return gateway.InCommand(&c.volume)
	}
	return fault.WithHint(gateway.InUsef("volume %s is served by %s since %s, and can't be rolled back meanwhile",
		c.volume.Name, apicall.WriterName(w), words.Time(w.Since)),
		"stop the guest, then that gateway; after the rollback, start the gateway and the guest again")
}

func (c *target) rollBack(ctx context.Context, to *openapi.Snapshot) error {
	c.rewrites = true
	marked := false
	err := c.open(ctx, to.Name, func(v *volume.Volume) error {
		id, _ := format.ParseID(to.SnapshotID)
		marked = slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return imported.IsMark(s.ID) })
		return v.Rollback(ctx, id)
	})
	if err == nil && marked { // the disk is whole again
		err = c.openGateway(ctx, "", func(g *gateway.Gateway) error { return g.Unmark(ctx, nil) })
	}
	return c.explain(err, to.Name)
}
