package csi

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/volumes/claim"
)

// Node gives the pods of one host their disks and file systems.
type Node struct {
	spec.UnimplementedNodeServer

	Host    string // as its gateways name it
	Cluster string // its name in the topology
	Disks   Disks
	Mounts  Mounts
}

// Disks makes volumes disks of the host. Both methods can be repeated.
type Disks interface {
	// Attach returns the device, which has the volume's size if the kernel can change that.
	Attach(ctx context.Context, volume string) (device string, size int64, err error)
	Detach(ctx context.Context, volume string) error
}

// Mounts changes the host's mounts. [Linux] is the real one.
type Mounts interface {
	All() ([]Mount, error)
	// Mount mounts a disk. It formats an empty one, and enlarges a file system that is smaller.
	Mount(device, dir, fs string, flags []string) error
	// Bind makes a mounted folder, or a device, appear at another path, which exists.
	Bind(source, target string, readOnly bool) error
	Unmount(path string) error
	Grow(device, dir string) error
	Usage(m Mount) ([]*spec.VolumeUsage, error)
}

// Mount is a file system, or a raw disk, at a path.
type Mount struct {
	Path, Device string
	FS           string // "" for a raw disk
	ReadOnly     bool
}

// at returns what is mounted at a path, or nil.
func (n *Node) at(path string) (*Mount, error) {
	all, err := n.Mounts.All()
	if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil { // not the path itself, whose disk may hang
		path = filepath.Join(dir, filepath.Base(path))
	}
	if i := slices.IndexFunc(all, func(m Mount) bool { return m.Path == path }); i >= 0 {
		return &all[i], nil
	}
	return nil, err
}

// checkFolder refuses a folder that kubelet has made, but that the driver does not see. If the driver made it, the
// mount would exist only in the driver's container, and the pod would write to the node's own disk. The refusal
// suggests root as the chart's value.
func checkFolder(dir, root string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return status.Errorf(codes.FailedPrecondition,
		"the driver's container does not have kubelet's folder %s: set the chart's node.kubeletDir to %s",
		dir, cmp.Or(root, "kubelet's --root-dir"))
}

// kubeletRoot returns the --root-dir in one of kubelet's paths, or "".
func kubeletRoot(path string) string {
	return path[:max(0, strings.LastIndex(path, "/plugins/kubernetes.io/"), strings.LastIndex(path, "/pods/"))]
}

func fsOf(c *spec.VolumeCapability) string {
	if c.GetBlock() != nil {
		return ""
	}
	return cmp.Or(c.GetMount().GetFsType(), "ext4")
}

func (n *Node) attach(ctx context.Context, handle string) (string, int64, error) {
	volume := claim.VolumeOf(handle)
	if !validName.MatchString(volume) {
		return "", 0, status.Errorf(codes.NotFound, "there is no volume %.130q", volume)
	}
	return n.Disks.Attach(ctx, volume)
}

// NodeGetInfo implements the CSI.
func (n *Node) NodeGetInfo(context.Context, *spec.NodeGetInfoRequest) (*spec.NodeGetInfoResponse, error) {
	return &spec.NodeGetInfoResponse{NodeId: nodePrefix + n.Host, AccessibleTopology: topologyOf(n.Cluster)}, nil
}

// NodeGetCapabilities implements the CSI.
func (n *Node) NodeGetCapabilities(context.Context, *spec.NodeGetCapabilitiesRequest) (*spec.NodeGetCapabilitiesResponse, error) {
	var all []*spec.NodeServiceCapability
	for _, t := range []spec.NodeServiceCapability_RPC_Type{
		spec.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME, spec.NodeServiceCapability_RPC_GET_VOLUME_STATS,
		spec.NodeServiceCapability_RPC_EXPAND_VOLUME, spec.NodeServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
	} {
		all = append(all, &spec.NodeServiceCapability{Type: &spec.NodeServiceCapability_Rpc{Rpc: &spec.NodeServiceCapability_RPC{Type: t}}})
	}
	return &spec.NodeGetCapabilitiesResponse{Capabilities: all}, nil
}

// NodeStageVolume implements the CSI.
func (n *Node) NodeStageVolume(ctx context.Context, r *spec.NodeStageVolumeRequest) (*spec.NodeStageVolumeResponse, error) {
	dir, want := r.GetStagingTargetPath(), r.GetVolumeCapability()
	missing := need("volume_id", r.GetVolumeId(), "staging_target_path", dir)
	if err := cmp.Or(missing, checkCapabilities(r.GetVolumeId(), want)); err != nil {
		return nil, err
	}
	m, err := n.at(dir)
	if err == nil && m == nil { // a mounted folder exists, and its disk may hang
		err = checkFolder(dir, kubeletRoot(dir))
	}
	if err != nil {
		return nil, err
	}
	if claim.IsShare(r.GetVolumeId()) {
		return &spec.NodeStageVolumeResponse{}, n.stageShare(r, m)
	}
	if m != nil && m.FS != fsOf(want) {
		return nil, status.Errorf(codes.AlreadyExists, "%s has %s with a file system %s", dir, m.Device, m.FS)
	}
	device, _, err := n.attach(ctx, r.GetVolumeId())
	if err == nil && m != nil && m.Device != device { // that disk was lost when another node had the volume
		m, err = nil, n.Mounts.Unmount(m.Path)
	}
	if err == nil && m == nil && want.GetBlock() == nil {
		err = n.Mounts.Mount(device, dir, fsOf(want), want.GetMount().GetMountFlags())
	}
	return &spec.NodeStageVolumeResponse{}, err
}

func (n *Node) unmount(path string) error {
	m, err := n.at(path)
	switch root := kubeletRoot(path); {
	case m != nil:
		return n.Mounts.Unmount(m.Path)
	case err != nil || root == "":
		return err
	default:
		return checkFolder(root, root) // without it, the driver can't tell whether the node has the mount
	}
}

// NodeUnstageVolume implements the CSI.
func (n *Node) NodeUnstageVolume(ctx context.Context, r *spec.NodeUnstageVolumeRequest) (*spec.NodeUnstageVolumeResponse, error) {
	if err := need("volume_id", r.GetVolumeId(), "staging_target_path", r.GetStagingTargetPath()); err != nil {
		return nil, err
	}
	err := n.unmount(r.GetStagingTargetPath())
	if err == nil {
		err = remove(filepath.Join(r.GetStagingTargetPath(), formatMark))
	}
	volume := claim.VolumeOf(r.GetVolumeId())
	if err == nil && validName.MatchString(volume) && !claim.IsShare(r.GetVolumeId()) {
		err = n.Disks.Detach(ctx, volume)
	}
	return &spec.NodeUnstageVolumeResponse{}, err
}

func remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// NodePublishVolume implements the CSI.
func (n *Node) NodePublishVolume(ctx context.Context, r *spec.NodePublishVolumeRequest) (*spec.NodePublishVolumeResponse, error) {
	target, want := r.GetTargetPath(), r.GetVolumeCapability()
	if err := cmp.Or(need("volume_id", r.GetVolumeId(), "target_path", target),
		checkCapabilities(r.GetVolumeId(), want), need("staging_target_path", r.GetStagingTargetPath())); err != nil {
		return nil, err
	}
	if err := checkFolder(filepath.Dir(target), kubeletRoot(target)); err != nil {
		return nil, err
	}
	from, err := n.staged(ctx, r)
	if err != nil {
		return nil, err
	}
	readOnly := r.GetReadonly() || from.ReadOnly || want.GetAccessMode().GetMode() == spec.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY
	switch m, err := n.at(target); {
	case err != nil:
		return nil, err
	case m == nil:
	case m.Device == from.Device && m.FS == from.FS && m.ReadOnly == readOnly:
		return &spec.NodePublishVolumeResponse{}, nil
	default:
		return nil, status.Errorf(codes.AlreadyExists, "%s has %s, in another way than this call wants", target, m.Device)
	}
	if want.GetAccessMode().GetMode() == spec.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER {
		all, err := n.Mounts.All()
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(all, func(m Mount) bool { return m.Device == from.Device && m.Path != from.Path }); i >= 0 {
			return nil, status.Errorf(codes.FailedPrecondition, "volume %s is for one pod, and is at %s", r.GetVolumeId(), all[i].Path)
		}
	}
	if from.FS == "" {
		err = os.WriteFile(target, nil, 0o600)
	} else {
		err = os.Mkdir(target, 0o750)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	return &spec.NodePublishVolumeResponse{}, n.Mounts.Bind(from.Path, target, readOnly)
}

// staged returns what is to be published.
func (n *Node) staged(ctx context.Context, r *spec.NodePublishVolumeRequest) (*Mount, error) {
	if r.GetVolumeCapability().GetBlock() != nil {
		device, _, err := n.attach(ctx, r.GetVolumeId())
		return &Mount{Path: device, Device: device}, err
	}
	// Kubelet does not stage again what it takes for staged, although the disk may be lost since.
	_, err := n.NodeStageVolume(ctx, &spec.NodeStageVolumeRequest{
		VolumeId: r.GetVolumeId(), StagingTargetPath: r.GetStagingTargetPath(), VolumeCapability: r.GetVolumeCapability(),
		PublishContext: r.GetPublishContext(),
	})
	if err != nil {
		return nil, err
	}
	return n.published(r.GetVolumeId(), r.GetStagingTargetPath())
}

// NodeUnpublishVolume implements the CSI.
func (n *Node) NodeUnpublishVolume(_ context.Context, r *spec.NodeUnpublishVolumeRequest) (*spec.NodeUnpublishVolumeResponse, error) {
	if err := need("volume_id", r.GetVolumeId(), "target_path", r.GetTargetPath()); err != nil {
		return nil, err
	}
	if err := n.unmount(r.GetTargetPath()); err != nil {
		return nil, err
	}
	return &spec.NodeUnpublishVolumeResponse{}, remove(r.GetTargetPath())
}

func (n *Node) published(volume, path string) (*Mount, error) {
	if err := need("volume_id", volume, "volume_path", path); err != nil {
		return nil, err
	}
	m, err := n.at(path)
	if err == nil && m == nil {
		err = status.Errorf(codes.NotFound, "nothing is mounted at %s", path)
	}
	return m, err
}

// NodeGetVolumeStats implements the CSI.
func (n *Node) NodeGetVolumeStats(_ context.Context, r *spec.NodeGetVolumeStatsRequest) (*spec.NodeGetVolumeStatsResponse, error) {
	m, err := n.published(r.GetVolumeId(), r.GetVolumePath())
	if err != nil {
		return nil, err
	}
	usage, err := n.Mounts.Usage(*m)
	return &spec.NodeGetVolumeStatsResponse{Usage: usage}, err
}

// NodeExpandVolume implements the CSI.
func (n *Node) NodeExpandVolume(ctx context.Context, r *spec.NodeExpandVolumeRequest) (*spec.NodeExpandVolumeResponse, error) {
	m, err := n.published(r.GetVolumeId(), r.GetVolumePath())
	if err != nil {
		return nil, err
	}
	if claim.IsShare(r.GetVolumeId()) { // the node of its server does that
		return &spec.NodeExpandVolumeResponse{}, nil
	}
	if staged, _ := n.at(r.GetStagingTargetPath()); staged != nil { // the pod's path may be read-only
		m = staged
	}
	device, size, err := n.attach(ctx, r.GetVolumeId())
	switch {
	case err != nil:
	case device != m.Device:
		err = status.Errorf(codes.FailedPrecondition, "%s was lost when another node had the volume: start its pod again", m.Device)
	case size < r.GetCapacityRange().GetRequiredBytes():
		err = status.Errorf(codes.FailedPrecondition, "%s still has %d bytes: before Linux 6.16, a disk of ublk grows when its pod is started again", device, size)
	case m.FS != "":
		err = n.Mounts.Grow(device, m.Path)
	}
	return &spec.NodeExpandVolumeResponse{CapacityBytes: size}, err
}
