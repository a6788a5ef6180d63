package life

import (
	spec "github.com/container-storage-interface/spec/lib/go/csi"
)

// deleteClaim is the life of a claim of Kubernetes with a policy. Its snapshots and its backups outlast it.
func (l *life) deleteClaim() {
	c, groups, ctx := spec.NewControllerClient(l.csi), spec.NewGroupControllerClient(l.csi), l.Context()
	raw := &spec.VolumeCapability{
		AccessType: &spec.VolumeCapability_Block{Block: &spec.VolumeCapability_BlockVolume{}},
		AccessMode: &spec.VolumeCapability_AccessMode{Mode: spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER},
	}
	id := get(c.CreateVolume(ctx, &spec.CreateVolumeRequest{
		Name: l.newName(), CapacityRange: &spec.CapacityRange{RequiredBytes: regionSize},
		Parameters: map[string]string{"capacity": "64MiB"}, VolumeCapabilities: []*spec.VolumeCapability{raw},
	}))(l).GetVolume().GetVolumeId()
	l.ok(c.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{
		VolumeId: id, CapacityRange: &spec.CapacityRange{RequiredBytes: diskSize},
	}))
	l.ok(c.ControllerPublishVolume(ctx, &spec.ControllerPublishVolumeRequest{
		VolumeId: id, NodeId: "host/h1", VolumeCapability: raw,
	}))
	v := l.known(id, disk{})
	l.write(v)
	l.ok(c.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: id}))

	snapshot := get(c.CreateSnapshot(ctx, &spec.CreateSnapshotRequest{Name: l.newName(), SourceVolumeId: id}))(l)
	group := get(groups.CreateVolumeGroupSnapshot(ctx, &spec.CreateVolumeGroupSnapshotRequest{
		Name: l.newName(), SourceVolumeIds: []string{id},
	}))(l).GetGroupSnapshot()
	l.ok(c.ControllerModifyVolume(ctx, &spec.ControllerModifyVolumeRequest{
		VolumeId: id, MutableParameters: map[string]string{"policy": l.policy},
	}))
	l.awaitBackup(v, "")

	l.ok(c.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: id}))
	left := l.record(v).Protection.Policies
	l.want(len(left) == 0, "the emptied disk of a deleted claim has the policies %v", left)
	l.ok(groups.DeleteVolumeGroupSnapshot(ctx, &spec.DeleteVolumeGroupSnapshotRequest{
		GroupSnapshotId: group.GetGroupSnapshotId(), SnapshotIds: []string{group.GetSnapshots()[0].GetSnapshotId()},
	}))
	l.ok(c.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: snapshot.GetSnapshot().GetSnapshotId()}))
}
