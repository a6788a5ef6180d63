package csi

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/kubernetes/shares"
)

// A share is a volume with ext4 that one pod exports by NFS, and that any number of nodes mount.

const (
	nfs       = "nfs4"
	nfsExport = "/share"
	// With hard, requests wait for the next server. The timeout of 10 s, with its two repetitions, ends the connection
	// to a lost node within the next server's grace time. With noresvport the next connection has another port, so the
	// nodes' connection tracking does not send it to the lost pod.
	nfsOptions = "vers=4.1,hard,timeo=100,retrans=2,noresvport"
)

// Shares runs the NFS servers of file systems that many nodes write to. Both methods can be repeated.
type Shares interface {
	// Start returns the address of a volume's server, which may not answer yet.
	Start(ctx context.Context, volume string) (address string, err error)
	// Release stops the server, unless a node still uses it.
	Release(ctx context.Context, volume string) error
}

func wantsShare(c *spec.VolumeCapability) bool { return migrates(c) && c.GetMount() != nil }

// nameFor returns the name of a new volume.
func nameFor(r *spec.CreateVolumeRequest) string {
	name := volumeName(r.GetName())
	switch {
	case !slices.ContainsFunc(r.GetVolumeCapabilities(), wantsShare):
		return name
	case len(deletedPrefix+claim.SharePrefix+name) > 63:
		return fmt.Sprintf("%s%.16x", claim.SharePrefix, sha256.Sum256([]byte(name)))
	}
	return claim.SharePrefix + name
}

// checkShare refuses several nodes on a file system without NFS, and what a share can't be.
func checkShare(handle string, c *spec.VolumeCapability) error {
	switch isShare := claim.IsShare(handle); {
	case !isShare && wantsShare(c):
		return status.Errorf(codes.InvalidArgument, "volume %.130q is no share, and several nodes would destroy its "+
			"file system: use ReadWriteOnce, or rename it to begin with %s", handle, claim.SharePrefix)
	case isShare && fsOf(c) != "ext4":
		// The file handles of XFS have the number of the device, which differs on the server's next node.
		return status.Error(codes.InvalidArgument, "a file system with ReadWriteMany must be ext4")
	}
	return nil
}

func (c *Controller) checkHasShares(handle string) error {
	if claim.IsShare(handle) && c.Shares == nil {
		return status.Error(codes.InvalidArgument, "a file system with ReadWriteMany needs an NFS server: "+
			"set the chart's shares.enabled, or use ReadWriteOnce")
	}
	return nil
}

func (c *Controller) publishShare(ctx context.Context, volume string) (*spec.ControllerPublishVolumeResponse, error) {
	if err := c.checkHasShares(volume); err != nil {
		return nil, err
	}
	address, err := c.Shares.Start(ctx, volume)
	return &spec.ControllerPublishVolumeResponse{PublishContext: map[string]string{shares.AddressKey: address}}, err
}

// releaseShare must not fence the node, which may run the server.
func (c *Controller) releaseShare(ctx context.Context, volume string) error {
	if c.Shares == nil {
		return nil
	}
	return c.Shares.Release(ctx, volume)
}

// stageShare mounts the export. The mount options of the class are for the server's file system.
func (n *Node) stageShare(r *spec.NodeStageVolumeRequest, present *Mount) error {
	if present != nil {
		return nil
	}
	text := r.GetPublishContext()[shares.AddressKey]
	address, err := netip.ParseAddr(text)
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "the publish context has the NFS server %.80q", text)
	}
	server := strings.TrimSuffix(netip.AddrPortFrom(address, 0).String(), "0")
	return n.Mounts.Mount(server+nfsExport, r.GetStagingTargetPath(), nfs, nil)
}

// mountNFS needs no helper program. It first connects, because the kernel would wait for minutes.
func mountNFS(source, dir string) error {
	address := strings.Trim(strings.TrimSuffix(source, ":"+nfsExport), "[]")
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(address, strconv.Itoa(shares.Port)), 10*time.Second)
	if err != nil {
		return status.Errorf(codes.Unavailable, "the NFS server does not answer yet; "+
			"`kubectl describe statefulsets,pods -A -l app=graven-share` says why: %s", err)
	}
	_ = conn.Close() // nothing was written
	options := nfsOptions + ",addr=" + address
	if strings.Contains(address, ":") {
		options += ",proto=tcp6"
	}
	switch err := unix.Mount(source, dir, nfs, 0, options); err {
	case nil:
		return nil
	case unix.ENODEV:
		return status.Error(codes.FailedPrecondition, "this node's kernel has no NFS 4: install the module nfsv4")
	default:
		return fmt.Errorf("mount %s: %w", source, err)
	}
}
