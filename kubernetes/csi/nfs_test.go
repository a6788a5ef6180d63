package csi

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/google/uuid"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/internal/volumes/claim"
)

// recorder is the NFS servers, and a node's disks and mounts.
type recorder struct {
	Mounts
	calls  []string
	mounts []Mount
}

func (r *recorder) note(words ...string) { r.calls = append(r.calls, strings.Join(words, " ")) }

func (r *recorder) Start(_ context.Context, volume string) (string, error) {
	r.note("start", volume)
	return "fd00::7", nil
}

func (r *recorder) Release(_ context.Context, volume string) error {
	r.note("release", volume)
	return nil
}

func (r *recorder) Attach(_ context.Context, volume string) (string, int64, error) {
	r.note("attach", volume)
	return "/dev/nbd0", 0, nil
}

func (r *recorder) Detach(_ context.Context, volume string) error {
	r.note("detach", volume)
	return nil
}

func (r *recorder) All() ([]Mount, error) { return r.mounts, nil }

func (r *recorder) Mount(device, dir, fs string, flags []string) error {
	r.note(append([]string{"mount", device, fs}, flags...)...)
	dir, err := filepath.EvalSymlinks(dir) // as the kernel does
	r.mounts = append(r.mounts, Mount{Path: dir, Device: device, FS: fs})
	return err
}

func (r *recorder) Unmount(path string) error {
	r.mounts = slices.DeleteFunc(r.mounts, func(m Mount) bool { return m.Path == path })
	return nil
}

func (r *recorder) want(t *testing.T, calls ...string) {
	t.Helper()
	if !slices.Equal(r.calls, calls) {
		t.Errorf("the calls are %q, want %q", r.calls, calls)
	}
	r.calls = nil
}

func fileSystem(fs string, mode spec.VolumeCapability_AccessMode_Mode) *spec.VolumeCapability {
	mount := &spec.VolumeCapability_MountVolume{FsType: fs, MountFlags: []string{"discard"}}
	return &spec.VolumeCapability{
		AccessType: &spec.VolumeCapability_Mount{Mount: mount},
		AccessMode: &spec.VolumeCapability_AccessMode{Mode: mode},
	}
}

const (
	manyNodes = spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
	oneNode   = spec.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER
)

func claimOf(name string, want *spec.VolumeCapability) *spec.CreateVolumeRequest {
	return &spec.CreateVolumeRequest{
		Name: name, VolumeCapabilities: []*spec.VolumeCapability{want},
		Parameters: map[string]string{"capacity": "64MiB", "shared": "true"},
	}
}

// A client that leaves the server's node must not take the disk from the server.
func TestShareAndItsDiskOnOneNode(t *testing.T) {
	t.Parallel()
	r, ctx := &recorder{}, t.Context()
	d := newDriver(t, optionsAt(t, api), func(c *Controller) { c.Shares = r })
	node, dir := &Node{Disks: r, Mounts: r}, t.TempDir()
	name := "pvc-" + uuid.NewString()
	share := get(d.CreateVolume(ctx, claimOf(name, fileSystem("", manyNodes))))(t).GetVolume().GetVolumeId()
	if share != "csi-nfs-"+name {
		t.Fatalf("the share is named %s", share)
	}
	use := func(handle string, want *spec.VolumeCapability) {
		published := get(d.ControllerPublishVolume(ctx, &spec.ControllerPublishVolumeRequest{
			VolumeId: handle, NodeId: "host/h1", VolumeCapability: want,
		}))(t)
		get(0, os.Mkdir(dir+"/"+handle, 0o750))(t)
		get(node.NodeStageVolume(ctx, &spec.NodeStageVolumeRequest{
			VolumeId: handle, StagingTargetPath: dir + "/" + handle, VolumeCapability: want,
			PublishContext: published.GetPublishContext(),
		}))(t)
	}
	leave := func(handle string) {
		unstage := &spec.NodeUnstageVolumeRequest{VolumeId: handle, StagingTargetPath: dir + "/" + handle}
		get(node.NodeUnstageVolume(ctx, unstage))(t)
		unpublish := &spec.ControllerUnpublishVolumeRequest{VolumeId: handle, NodeId: "host/h1"}
		get(d.ControllerUnpublishVolume(ctx, unpublish))(t)
	}

	use(share, fileSystem("", manyNodes))
	use(claim.DiskOf(share), fileSystem("ext4", oneNode))
	r.want(t, "start "+share, "mount [fd00::7]:/share nfs4", "attach "+share, "mount /dev/nbd0 ext4 discard")
	leave(share)
	leave(share)
	r.want(t, "release "+share, "release "+share)
	d.gets(codes.FailedPrecondition)(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: share}))

	leave(claim.DiskOf(share))
	r.want(t, "detach "+share)
	for handle, needsNode := range map[string]bool{share: false, claim.DiskOf(share): true} {
		grown := get(d.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{
			VolumeId: handle, CapacityRange: &spec.CapacityRange{RequiredBytes: 2 << 30},
		}))(t)
		if grown.GetNodeExpansionRequired() != needsNode || grown.GetCapacityBytes() != 2<<30 {
			t.Errorf("the expansion of %s yields %v", handle, grown)
		}
	}
	get(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: share}))(t)
}

func TestSeveralNodesNeedAShare(t *testing.T) {
	t.Parallel()
	r, ctx := &recorder{}, t.Context()
	refused := newDriver(t, optionsAt(t, api)).gets(codes.InvalidArgument)
	d := newDriver(t, optionsAt(t, api), func(c *Controller) { c.Shares = r })
	refused(newDriver(t, optionsAt(t, api)).CreateVolume(ctx, claimOf("no-servers", fileSystem("", manyNodes))))
	refused(d.CreateVolume(ctx, claimOf("of-xfs", fileSystem("xfs", manyNodes))))
	for _, handle := range []string{"plain", claim.DiskOf("csi-nfs-share")} {
		refused(d.ControllerPublishVolume(ctx, &spec.ControllerPublishVolumeRequest{
			VolumeId: handle, NodeId: "host/h1", VolumeCapability: fileSystem("", manyNodes),
		}))
	}
	r.want(t)
	long := nameFor(claimOf(strings.Repeat("a", 44), fileSystem("", manyNodes)))
	if !validName.MatchString(deletedPrefix + long) {
		t.Errorf("the share %s could not stay for its snapshots", long)
	}
}
