package csi

import (
	"context"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// allSnapshots returns those of a volume, the oldest first.
func (c *Controller) allSnapshots(ctx context.Context, v *openapi.Volume) ([]openapi.Snapshot, error) {
	rsp, err := checked(c.API.ListSnapshotsWithResponse(ctx, v.VolumeID))
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return rsp.JSON200.Items, nil
}

// reconcile returns an error while the list of a volume's snapshots is from a backup of etcd. Gateways and
// agents correct that list, except for an idle volume in a folder or a bucket.
func (c *Controller) reconcile(ctx context.Context, v *openapi.Volume) error {
	if !v.Unreconciled {
		return nil
	}
	why := "`graven volume reconcile " + v.Name + "` finds them"
	if v.State != openapi.VolumeServed && v.Stores[0].URL != apicall.ClusterStore {
		r, err := c.Volumes.Reconcile(ctx, v.VolumeID)
		if err == nil {
			*v = r.Record
			return nil
		}
		why = err.Error()
	}
	const text = "etcd was restored, so the snapshots of volume %s are not known yet: %s"
	return status.Errorf(codes.Unavailable, text, v.Name, why)
}

// snapshotsOf leaves out those that were taken for clones and downloads, or by policies.
func (c *Controller) snapshotsOf(ctx context.Context, v *openapi.Volume) ([]openapi.Snapshot, error) {
	all, err := c.allSnapshots(ctx, v)
	return slices.DeleteFunc(all, func(s openapi.Snapshot) bool {
		return strings.HasPrefix(s.Name, clonePrefix) || strings.HasPrefix(s.Name, transfer.SnapshotPrefix) ||
			schedule.IsAutomatic(s.Name)
	}), err
}

// snapshot returns one by its ID, and its volume.
func (c *Controller) snapshot(ctx context.Context, id string) (*openapi.Volume, *openapi.Snapshot, error) {
	volume, name, _ := strings.Cut(id, "@")
	v, err := c.find(ctx, volume)
	var all []openapi.Snapshot
	if v != nil {
		err = c.reconcile(ctx, v)
	}
	if v != nil && err == nil {
		all, err = c.allSnapshots(ctx, v)
	}
	if err != nil {
		return nil, nil, err
	}
	i := slices.IndexFunc(all, func(s openapi.Snapshot) bool { return s.Name == name })
	if i < 0 {
		return nil, nil, status.Errorf(codes.NotFound, "there is no snapshot %.130q", id)
	}
	return v, &all[i], nil
}

func describeSnapshot(v *openapi.Volume, s *openapi.Snapshot) *spec.Snapshot {
	return &spec.Snapshot{
		SnapshotId: v.VolumeID + "@" + s.Name, SourceVolumeId: strings.TrimPrefix(v.Name, deletedPrefix),
		SizeBytes: restoreSize(s.SizeBytes), CreationTime: timestamppb.New(s.CreatedAt), ReadyToUse: true, GroupSnapshotId: groupOf(s.Name),
	}
}

// everySnapshot returns those of a volume, or of all if that is "".
func (c *Controller) everySnapshot(ctx context.Context, of string) (out []*spec.Snapshot, err error) {
	volumes, err := c.volumes(ctx)
	for i := range volumes {
		v := &volumes[i]
		if of != "" && strings.TrimPrefix(v.Name, deletedPrefix) != of {
			continue
		}
		if of != "" { // one volume must not hide the snapshots of all others
			if err := c.reconcile(ctx, v); err != nil {
				return nil, err
			}
		}
		if v.SnapshotCount == 0 {
			continue
		}
		all, err := c.snapshotsOf(ctx, v)
		if err != nil {
			return nil, err
		}
		for j := range all {
			out = append(out, describeSnapshot(v, &all[j]))
		}
	}
	return out, err
}

// snapshotName is like volumeName.
func snapshotName(name string) string {
	if id, ok := strings.CutPrefix(name, "snapshot-"); ok && plainName.MatchString(id) {
		return name
	}
	return volumeName(name)
}

// CreateSnapshot implements the CSI.
func (c *Controller) CreateSnapshot(ctx context.Context, r *spec.CreateSnapshotRequest) (*spec.CreateSnapshotResponse, error) {
	if err := need("name", r.GetName(), "source_volume_id", r.GetSourceVolumeId()); err != nil {
		return nil, err
	}
	name := snapshotName(r.GetName())
	if _, _, err := c.snapshot(ctx, r.GetSourceVolumeId()+"@"+name); err != nil && status.Code(err) != codes.NotFound {
		return nil, err // the volume's list may lack the snapshot of an earlier call
	}
	all, err := c.everySnapshot(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		switch {
		case !strings.HasSuffix(s.GetSnapshotId(), "@"+name):
		case s.GetSourceVolumeId() == r.GetSourceVolumeId():
			return &spec.CreateSnapshotResponse{Snapshot: s}, nil
		default:
			return nil, status.Errorf(codes.AlreadyExists, "snapshot %s exists, and is one of volume %s", name, s.GetSourceVolumeId())
		}
	}
	v, err := c.volume(ctx, r.GetSourceVolumeId())
	if err != nil {
		return nil, err
	}
	if err := c.jobs().createSnapshot(ctx, manage.SnapshotName{Volume: v.Name, Snapshot: name}); err != nil {
		return nil, err
	}
	_, s, err := c.snapshot(ctx, v.VolumeID+"@"+name)
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "snapshot %s was taken, and is not listed yet: %v", name, err)
	}
	return &spec.CreateSnapshotResponse{Snapshot: describeSnapshot(v, s)}, nil
}

func (c *Controller) removeSnapshot(ctx context.Context, volume, name string) error {
	v, s, err := c.snapshot(ctx, volume+"@"+name)
	if status.Code(err) == codes.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	return c.jobs().deleteSnapshot(ctx, manage.SnapshotName{Volume: v.Name, Snapshot: s.Name})
}

// DeleteSnapshot implements the CSI.
func (c *Controller) DeleteSnapshot(ctx context.Context, r *spec.DeleteSnapshotRequest) (*spec.DeleteSnapshotResponse, error) {
	if err := need("snapshot_id", r.GetSnapshotId()); err != nil {
		return nil, err
	}
	if _, s, err := c.snapshot(ctx, r.GetSnapshotId()); err == nil && groupOf(s.Name) != "" {
		return nil, status.Errorf(codes.InvalidArgument, "snapshot %s is part of a group snapshot: delete the VolumeGroupSnapshot", r.GetSnapshotId())
	} else if err != nil && status.Code(err) != codes.NotFound {
		return nil, err
	}
	return &spec.DeleteSnapshotResponse{}, c.deleteSnapshot(ctx, r.GetSnapshotId())
}

// deleteSnapshot also deletes a volume that has stayed only for this snapshot.
func (c *Controller) deleteSnapshot(ctx context.Context, id string) error {
	volume, name, _ := strings.Cut(id, "@")
	if err := c.removeSnapshot(ctx, volume, name); err != nil {
		return err
	}
	return c.reap(ctx, volume)
}

// ListSnapshots implements the CSI.
func (c *Controller) ListSnapshots(ctx context.Context, r *spec.ListSnapshotsRequest) (*spec.ListSnapshotsResponse, error) {
	all, err := c.listed(ctx, r)
	if err != nil {
		return nil, err
	}
	out := &spec.ListSnapshotsResponse{}
	all, out.NextToken, err = page(all, (*spec.Snapshot).GetSnapshotId, r.GetStartingToken(), r.GetMaxEntries())
	for _, s := range all {
		out.Entries = append(out.Entries, &spec.ListSnapshotsResponse_Entry{Snapshot: s})
	}
	return out, err
}

func (c *Controller) listed(ctx context.Context, r *spec.ListSnapshotsRequest) ([]*spec.Snapshot, error) {
	if r.GetSnapshotId() == "" {
		return c.everySnapshot(ctx, r.GetSourceVolumeId())
	}
	v, s, err := c.snapshot(ctx, r.GetSnapshotId())
	if status.Code(err) == codes.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if one := describeSnapshot(v, s); r.GetSourceVolumeId() == "" || r.GetSourceVolumeId() == one.GetSourceVolumeId() {
		return []*spec.Snapshot{one}, nil
	}
	return nil, nil
}
