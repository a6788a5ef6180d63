package csi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/google/uuid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/openapi"
)

// nowhere stands in a volume's list of hosts while the controller fences a node. A gateway gives up its clients only when another host has had the volume.
const nowhere = "csi:unpublished"

// publishedOn returns the hosts that a command has listed, and not a gateway itself.
func publishedOn(all []openapi.VolumeHost) (hosts []string) {
	for _, h := range all {
		if h.Pinned && h.Host != nowhere {
			hosts = append(hosts, h.Host)
		}
	}
	return hosts
}

// hostsOf asks etcd, and not a server's view, which may lag.
func (c *Controller) hostsOf(ctx context.Context, v *openapi.Volume) (*openapi.VolumeHosts, error) {
	rsp, err := checked(c.API.GetVolumeHostsWithResponse(ctx, v.VolumeID, nil))
	if err != nil {
		return nil, err
	}
	return rsp.JSON200, nil
}

// ControllerPublishVolume implements the CSI.
func (c *Controller) ControllerPublishVolume(ctx context.Context, r *spec.ControllerPublishVolumeRequest) (*spec.ControllerPublishVolumeResponse, error) {
	missing := need("volume_id", r.GetVolumeId(), "node_id", r.GetNodeId())
	if err := cmp.Or(missing, checkCapabilities(r.GetVolumeId(), r.GetVolumeCapability())); err != nil {
		return nil, err
	}
	host, ok := strings.CutPrefix(r.GetNodeId(), nodePrefix)
	if !ok || host == "" {
		return nil, status.Errorf(codes.NotFound, "there is no node %.300q", r.GetNodeId())
	}
	v, err := c.volume(ctx, claim.VolumeOf(r.GetVolumeId()))
	if err != nil {
		return nil, err
	}
	if v.Name != claim.VolumeOf(r.GetVolumeId()) {
		return nil, status.Errorf(codes.NotFound, "the volumeHandle is %s: must be the volume's name, %s", r.GetVolumeId(), v.Name)
	}
	if claim.IsShare(r.GetVolumeId()) {
		return c.publishShare(ctx, v.Name)
	}
	if isShared(v) {
		return &spec.ControllerPublishVolumeResponse{}, c.admit(ctx, v, host, r.GetVolumeCapability())
	}
	now, err := c.hostsOf(ctx, v)
	if err != nil {
		return nil, err
	}
	switch hosts := publishedOn(now.Hosts); {
	case slices.Contains(hosts, host):
	case len(hosts) == 0:
		err = c.jobs().addHost(ctx, v.VolumeID, host, openapi.HostTakeover)
	case len(hosts) == 1 && migrates(r.GetVolumeCapability()):
		err = c.jobs().addHost(ctx, v.VolumeID, host, openapi.HostJoin)
	default:
		err = status.Errorf(codes.FailedPrecondition, "volume %s is published to %s", v.Name, strings.Join(hosts, " and "))
	}
	return &spec.ControllerPublishVolumeResponse{}, err
}

// ControllerUnpublishVolume implements the CSI. It does not need the node.
func (c *Controller) ControllerUnpublishVolume(ctx context.Context, r *spec.ControllerUnpublishVolumeRequest) (*spec.ControllerUnpublishVolumeResponse, error) {
	if err := need("volume_id", r.GetVolumeId()); err != nil {
		return nil, err
	}
	if claim.IsShare(r.GetVolumeId()) {
		return &spec.ControllerUnpublishVolumeResponse{}, c.releaseShare(ctx, r.GetVolumeId())
	}
	v, err := c.find(ctx, claim.VolumeOf(r.GetVolumeId()))
	if err != nil || v == nil {
		return &spec.ControllerUnpublishVolumeResponse{}, err
	}
	return &spec.ControllerUnpublishVolumeResponse{}, c.unpublish(ctx, v, func(host string) bool {
		return host == nowhere || r.GetNodeId() == "" || r.GetNodeId() == nodePrefix+host
	})
}

// unpublish removes the hosts that leave. It fences the last gateway if that was on one of them, unless a host stays, whose gateway does that.
func (c *Controller) unpublish(ctx context.Context, v *openapi.Volume, leaves func(host string) bool) error {
	if isShared(v) && v.Publication != nil {
		return c.evict(ctx, v, leaves)
	}
	now, err := c.hostsOf(ctx, v)
	if err != nil {
		return err
	}
	stays := slices.ContainsFunc(now.Hosts, func(h openapi.VolumeHost) bool { return !leaves(h.Host) })
	fenced := now.LastHost == "" || now.LastHost == nowhere && len(now.Hosts) == 0
	if !stays && !fenced && leaves(now.LastHost) && v.State != openapi.VolumeDeleting && c.Fence != nil {
		r := openapi.ListHostRequest{Action: openapi.HostTakeover, EntryID: uuid.NewString(), Host: nowhere, Pin: true, ClientLevel: release.ClientLevel}
		if _, err := checked(c.API.ListHostWithResponse(ctx, v.VolumeID, r)); err != nil {
			return err
		}
		if err := c.Fence(ctx, v, nowhere, r.EntryID); err != nil {
			return err
		}
		return c.jobs().removeHost(ctx, v.VolumeID, r.EntryID)
	}
	for _, h := range now.Hosts {
		if err == nil && leaves(h.Host) {
			err = c.jobs().removeHost(ctx, v.VolumeID, h.EntryID)
		}
	}
	return err
}
