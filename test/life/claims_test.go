package life

import (
	"context"
	"sync"

	spec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/gravenio/graven/internal/volumes/claim"
)

// nfsServers has the names of the shares whose servers run.
type nfsServers struct{ sync.Map }

func (s *nfsServers) Start(_ context.Context, volume string) (string, error) {
	s.Store(volume, true)
	return "127.0.0.1", nil
}

func (s *nfsServers) Release(_ context.Context, volume string) error {
	s.Delete(volume)
	return nil
}

func access(mode spec.VolumeCapability_AccessMode_Mode) *spec.VolumeCapability {
	return &spec.VolumeCapability{
		AccessType: &spec.VolumeCapability_Mount{Mount: &spec.VolumeCapability_MountVolume{}},
		AccessMode: &spec.VolumeCapability_AccessMode{Mode: mode},
	}
}

func (l *life) deleteClaim() {
	raw := access(spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER)
	raw.AccessType = &spec.VolumeCapability_Block{Block: &spec.VolumeCapability_BlockVolume{}}
	l.liveAsClaim(raw, func(v *volume, id string) { l.onNode(id, raw, func() { l.write(v) }) })
}

// deleteShare has a client and the NFS server on one node.
func (l *life) deleteShare() {
	many := access(spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER)
	one := access(spec.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER)
	l.liveAsClaim(many, func(v *volume, id string) {
		wantServer := func(want bool) {
			_, runs := l.nfs.Load(id)
			l.want(runs == want, "the server of %s runs: %v", id, runs)
		}
		l.onNode(id, many, func() {
			l.onNode(claim.DiskOf(id), one, func() { l.write(v) })
			wantServer(true)
		})
		wantServer(false)
	})
}

// onNode publishes a handle during some work.
func (l *life) onNode(handle string, how *spec.VolumeCapability, work func()) {
	c, ctx := spec.NewControllerClient(l.csi), l.Context()
	l.ok(c.ControllerPublishVolume(ctx, &spec.ControllerPublishVolumeRequest{
		VolumeId: handle, NodeId: "host/h1", VolumeCapability: how,
	}))
	work()
	l.ok(c.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: handle}))
}

// liveAsClaim is the life of a claim of Kubernetes with a policy. Its snapshots and its backups outlast it.
func (l *life) liveAsClaim(how *spec.VolumeCapability, use func(v *volume, id string)) {
	c, groups, ctx := spec.NewControllerClient(l.csi), spec.NewGroupControllerClient(l.csi), l.Context()
	id := get(c.CreateVolume(ctx, &spec.CreateVolumeRequest{
		Name: l.newName(), CapacityRange: &spec.CapacityRange{RequiredBytes: regionSize},
		Parameters: map[string]string{"capacity": "64MiB"}, VolumeCapabilities: []*spec.VolumeCapability{how},
	}))(l).GetVolume().GetVolumeId()
	l.ok(c.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{
		VolumeId: id, CapacityRange: &spec.CapacityRange{RequiredBytes: diskSize},
	}))
	v := l.known(id, disk{})
	use(v, id)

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
