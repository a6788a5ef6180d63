package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/objects"
)

// ErrOutdated means that a volume's store contradicts the records of a restored etcd.
var ErrOutdated = errors.New("the volume's record is outdated")

// RefuseDifferences returns an error of the kind [ErrOutdated] if a volume has a difference of one of these kinds.
func RefuseDifferences(v *openapi.Volume, kinds ...openapi.DifferenceKind) error {
	for _, d := range v.Differences {
		if slices.Contains(kinds, d.Kind) {
			return fault.Mark(errors.New(d.Detail), ErrOutdated)
		}
	}
	return nil
}

// refuseWrongDisk returns an error if a guest would get another disk than before the restore of etcd.
func (g *Gateway) refuseWrongDisk(v *openapi.Volume) error {
	if g.o.endRepair != nil { // it would look for the deleted objects
		return RefuseDifferences(v, openapi.DifferenceDeleted)
	}
	if g.o.Mode != serve {
		return nil
	}
	return RefuseDifferences(v, openapi.DifferenceName, openapi.DifferenceDeleted, openapi.DifferenceBlockSize)
}

// IsLogGone reports whether too few replicas of a log are found to open it. A replica that is only
// behind counts as found: after a restore of etcd, its daemon's report may still be the backup's.
func IsLogGone(l *openapi.Log) bool {
	var members, found int32
	for _, r := range l.Replicas {
		if r.State == openapi.ReplicaLearner {
			continue
		}
		members++
		if r.Lacks == "" || r.Lacks == openapi.LacksNewest || r.Lacks == openapi.LacksAll {
			found++
		}
	}
	return l.State == openapi.LogUnavailable && found < max(members-l.AckQuorum+1, l.AckQuorum)
}

// mayOpenRestored refuses an open by the volume's record. A command or an agent does not wait for
// the replicas of an unreconciled volume, which may have been deleted after etcd's backup.
func (g *Gateway) mayOpenRestored() error {
	v := &g.Record
	if !v.Unreconciled || !IsLogGone(&v.Log) || g.o.Mode == serve || g.o.Recovery != nil {
		return g.refuseWrongDisk(v)
	}
	return fault.WithHint(fault.Mark(fmt.Errorf("too few replicas of the log of volume %s were found", v.Name), replog.ErrNoQuorum),
		"start all agents; if the volume was deleted or got a new log after etcd's backup, repeat `graven volume rm %s` or `graven volume recover %[1]s --new-log`", v.Name)
}

// checkRestored reconciles a volume that has just been opened, if that is due. After an error the volume is closed.
func (g *Gateway) checkRestored(ctx context.Context) error {
	if !g.Record.Unreconciled {
		return nil
	}
	now, err := g.reconcile(ctx)
	if err == nil {
		err = g.refuseWrongDisk(&now)
	}
	if err != nil {
		g.abandon()
	}
	return err
}

// reconcile tells a restored control plane all that the open volume knows, and returns the new record.
func (g *Gateway) reconcile(ctx context.Context) (openapi.Volume, error) {
	v, err := g.Find(ctx, g.Record.VolumeID)
	if err != nil {
		return v, err
	}
	place := g.store.Current()
	if !slices.ContainsFunc(v.Stores, func(s openapi.VolumeStore) bool {
		return s.StoreID == place.ID.String() || place.Kept && s.URL == apicall.ClusterStore
	}) {
		g.noteMoved(ctx, &v)
		return v, move.ErrElsewhere
	}
	var found openapi.ReconcileVolumeRequest
	for _, h := range g.Volume.Holds() { // before the report, whose checkpoint must have them
		found.Holds = append(found.Holds, openapi.CloneHold{CloneID: h.Clone.String(), SnapshotID: h.Snapshot.String(), Snapshot: h.Name})
	}
	if err := errors.Join(g.Reporter.Now(ctx), g.Snapshots.Resend(ctx), g.correctKeys(ctx, &v)); err != nil {
		return v, err
	}
	if place.Kept {
		return g.Reconcile(ctx, &v, nil, found)
	}
	return g.Reconcile(ctx, &v, place.Store, found)
}

// Reconcile adds a volume's description to what was found, sends that to the control plane, and
// returns the new record. store is the volume's folder or bucket; nil for the daemons' disks.
func (c *Cluster) Reconcile(ctx context.Context, v *openapi.Volume, store objects.Store, found openapi.ReconcileVolumeRequest) (openapi.Volume, error) {
	d, err := c.readDescription(ctx, v.VolumeID, store)
	if err == nil && store != nil {
		found.Holds, err = withObjects(ctx, v, store, found.Holds)
	}
	if err != nil {
		return *v, fmt.Errorf("compare volume %s with its store: %w", v.Name, err)
	}
	if d != nil {
		found.Name, found.BlockSizeBytes, found.Owner, found.Groups, found.IsClone = d.Name, d.BlockSize, d.Owner, d.Groups, d.Origin != nil
		found.Deleted, found.Copies = d.Deleted, d.Copies
	}
	return c.SendFindings(ctx, v, found)
}

// SendFindings sends what was found in a volume's store, and returns the new record.
func (c *Cluster) SendFindings(ctx context.Context, v *openapi.Volume, found openapi.ReconcileVolumeRequest) (openapi.Volume, error) {
	now, err := apicall.Answer[openapi.Volume](
		c.API.ReconcileVolumeWithResponse(apiclient.Repeatable(ctx), v.VolumeID, found))
	if err != nil {
		return *v, err
	}
	return now, nil
}

// noteMoved raises the alarm for a volume that is not in the store that its record names.
func (c *Cluster) noteMoved(ctx context.Context, v *openapi.Volume) {
	if !v.Unreconciled || RefuseDifferences(v, openapi.DifferenceStore) != nil {
		return
	}
	if _, err := c.SendFindings(ctx, v, openapi.ReconcileVolumeRequest{Moved: true}); err != nil {
		c.Logger.Debug("the control plane does not know that the volume was moved", "err", err)
	}
}

// withObjects returns the holds of the clones that have objects, or wait for their hold.
func withObjects(ctx context.Context, v *openapi.Volume, store objects.Store, holds []openapi.CloneHold) (left []openapi.CloneHold, _ error) {
	found := errors.New("found")
	for _, h := range holds {
		switch err := store.List(ctx, h.CloneID+"/", func(string, int64) error { return found }); {
		case errors.Is(err, found), slices.ContainsFunc(v.Clones, func(c openapi.Clone) bool { return c.VolumeID == h.CloneID && !c.Held }):
			left = append(left, h)
		case err != nil:
			return nil, err
		}
	}
	return left, nil
}

// RenewLog implements openapi.ClientInterface. It repeats the kinds of jobs for a restored etcd.
func (c servingClient) RenewLog(ctx context.Context, log openapi.LogRef, body openapi.RenewLogJSONRequestBody, edit ...openapi.RequestEditorFn) (*http.Response, error) {
	if body.OpenedAs != nil && len(c.kinds) > 0 {
		opened := *body.OpenedAs
		opened.TakesJobs, body.OpenedAs = &c.kinds, &opened
	}
	return c.ClientInterface.RenewLog(ctx, log, body, edit...)
}
