package csi

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/openapi"
)

const (
	// groupPrefix begins the ID of a group snapshot, which is also the name of each of its snapshots.
	groupPrefix = "csi-group-"
	maxGroup    = 16 // volumes
)

// groups takes snapshots of several volumes at one moment.
type groups struct {
	spec.UnimplementedGroupControllerServer
	c *Controller
}

// groupStem begins the IDs of all group snapshots with this name in Kubernetes.
func groupStem(name string) string {
	return fmt.Sprintf("%s%.12x-", groupPrefix, sha256.Sum256([]byte(name)))
}

// groupID depends on the volumes, so that a group of other volumes does not look like a part of this one.
func groupID(name string, volumes []string) string {
	return fmt.Sprintf("%s%.6x", groupStem(name), sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(volumes)), " "))))
}

// groupOf returns the ID of the group snapshot that a snapshot with this name is part of, or "".
func groupOf(snapshot string) string {
	if strings.HasPrefix(snapshot, groupPrefix) {
		return snapshot
	}
	return ""
}

func (*groups) GroupControllerGetCapabilities(context.Context, *spec.GroupControllerGetCapabilitiesRequest) (*spec.GroupControllerGetCapabilitiesResponse, error) {
	rpc := &spec.GroupControllerServiceCapability_RPC{Type: spec.GroupControllerServiceCapability_RPC_CREATE_DELETE_GET_VOLUME_GROUP_SNAPSHOT}
	return &spec.GroupControllerGetCapabilitiesResponse{Capabilities: []*spec.GroupControllerServiceCapability{{Type: &spec.GroupControllerServiceCapability_Rpc{Rpc: rpc}}}}, nil
}

func checkGroup(r *spec.CreateVolumeGroupSnapshotRequest) error {
	volumes := r.GetSourceVolumeIds()
	if err := need("name", r.GetName(), "source_volume_ids", strings.Join(volumes, "")); err != nil {
		return err
	}
	if len(volumes) > maxGroup {
		return status.Errorf(codes.FailedPrecondition, "the group has %d volumes: select at most %d", len(volumes), maxGroup)
	}
	for i, volume := range volumes {
		if slices.Contains(volumes[:i], volume) {
			return status.Errorf(codes.InvalidArgument, "source_volume_ids has %.130q twice: name each volume once", volume)
		}
	}
	for key := range r.GetParameters() {
		if !strings.HasPrefix(key, "csi.storage.k8s.io/") {
			return status.Errorf(codes.InvalidArgument, "the VolumeGroupSnapshotClass has the parameter %.80q: remove it", key)
		}
	}
	return nil
}

func (g *groups) CreateVolumeGroupSnapshot(ctx context.Context, r *spec.CreateVolumeGroupSnapshotRequest) (*spec.CreateVolumeGroupSnapshotResponse, error) {
	if err := checkGroup(r); err != nil {
		return nil, err
	}
	volumes := r.GetSourceVolumeIds()
	id := groupID(r.GetName(), volumes)
	for _, volume := range volumes {
		v, err := g.c.volume(ctx, volume)
		if err == nil {
			err = g.c.reconcile(ctx, v)
		}
		if err != nil {
			return nil, err
		}
	}
	// The job of an earlier call can delete its snapshots until it has ended.
	if _, err := g.c.jobs().finish(ctx, volumes[0], func(job *openapi.Job) bool { return job.Request.Snapshot == id }); err != nil {
		return nil, err
	}
	members, err := g.members(ctx, func(group string) bool { return strings.HasPrefix(group, groupStem(r.GetName())) })
	switch {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(members, func(s *spec.Snapshot) bool { return s.GetGroupSnapshotId() != id }):
		return nil, status.Errorf(codes.AlreadyExists, "group snapshot %.130q exists, and has other volumes", r.GetName())
	case len(members) < len(volumes):
		if members, err = g.take(ctx, id, volumes, members); err != nil {
			return nil, err
		}
	}
	return &spec.CreateVolumeGroupSnapshotResponse{GroupSnapshot: describeGroup(id, members)}, nil
}

// take takes all snapshots of a group. It deletes those that an interrupted call has left, which are of another moment.
func (g *groups) take(ctx context.Context, id string, volumes []string, left []*spec.Snapshot) ([]*spec.Snapshot, error) {
	if err := g.remove(ctx, idsOf(left)); err != nil {
		return nil, err
	}
	if err := g.c.jobs().createGroup(ctx, volumes, id); err != nil {
		return nil, err
	}
	members := make([]*spec.Snapshot, len(volumes))
	for i, volume := range volumes {
		v, s, err := g.c.snapshot(ctx, volume+"@"+id)
		if err != nil {
			return nil, status.Errorf(codes.Unavailable, "group snapshot %s was taken, and is not listed yet: %v", id, err)
		}
		members[i] = describeSnapshot(v, s)
	}
	return members, nil
}

// members returns the snapshots of the groups with some IDs.
func (g *groups) members(ctx context.Context, wanted func(group string) bool) ([]*spec.Snapshot, error) {
	all, err := g.c.everySnapshot(ctx, "")
	return slices.DeleteFunc(all, func(s *spec.Snapshot) bool { return !wanted(s.GetGroupSnapshotId()) }), err
}

func idsOf(all []*spec.Snapshot) (ids []string) {
	for _, s := range all {
		ids = append(ids, s.GetSnapshotId())
	}
	return slices.Sorted(slices.Values(ids))
}

func describeGroup(id string, members []*spec.Snapshot) *spec.VolumeGroupSnapshot {
	slices.SortFunc(members, func(a, b *spec.Snapshot) int { return strings.Compare(a.GetSourceVolumeId(), b.GetSourceVolumeId()) })
	return &spec.VolumeGroupSnapshot{GroupSnapshotId: id, Snapshots: members, CreationTime: members[0].GetCreationTime(), ReadyToUse: true}
}

func (g *groups) GetVolumeGroupSnapshot(ctx context.Context, r *spec.GetVolumeGroupSnapshotRequest) (*spec.GetVolumeGroupSnapshotResponse, error) {
	id, named := r.GetGroupSnapshotId(), slices.Sorted(slices.Values(r.GetSnapshotIds()))
	if err := need("group_snapshot_id", id); err != nil {
		return nil, err
	}
	for _, one := range named { // it fails while the list of the snapshot's volume is not known
		if _, _, err := g.c.snapshot(ctx, one); err != nil && status.Code(err) != codes.NotFound {
			return nil, err
		}
	}
	members, err := g.members(ctx, func(group string) bool { return group == id })
	switch {
	case err != nil:
		return nil, err
	case len(members) == 0:
		return nil, status.Errorf(codes.NotFound, "there is no group snapshot %.130q", id)
	case len(named) > 0 && !slices.Equal(named, idsOf(members)):
		return nil, otherMembers(id, members)
	}
	return &spec.GetVolumeGroupSnapshotResponse{GroupSnapshot: describeGroup(id, members)}, nil
}

func otherMembers(id string, members []*spec.Snapshot) error {
	return status.Errorf(codes.InvalidArgument, "snapshot_ids does not match group snapshot %.130q, which has the snapshots %v", id, idsOf(members))
}

func (g *groups) DeleteVolumeGroupSnapshot(ctx context.Context, r *spec.DeleteVolumeGroupSnapshotRequest) (*spec.DeleteVolumeGroupSnapshotResponse, error) {
	id, named := r.GetGroupSnapshotId(), r.GetSnapshotIds()
	if err := need("group_snapshot_id", id); err != nil || groupOf(id) == "" {
		return &spec.DeleteVolumeGroupSnapshotResponse{}, err
	}
	members, err := g.members(ctx, func(group string) bool { return group == id })
	switch {
	case err != nil:
		return nil, err
	case len(named) == 0:
		named = idsOf(members)
	case slices.ContainsFunc(named, func(s string) bool { return !strings.HasSuffix(s, "@"+id) }), // an earlier call may have deleted some
		slices.ContainsFunc(idsOf(members), func(s string) bool { return !slices.Contains(named, s) }):
		return nil, otherMembers(id, members)
	}
	return &spec.DeleteVolumeGroupSnapshotResponse{}, g.remove(ctx, named)
}

func (g *groups) remove(ctx context.Context, snapshots []string) error {
	for _, id := range snapshots {
		if err := g.c.deleteSnapshot(ctx, id); err != nil {
			return err
		}
	}
	return nil
}
