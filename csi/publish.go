package csi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/openapi"
)

// publishedOn returns the hosts that a command has listed. A gateway that still runs after its volume was unpublished lists its host itself.
func publishedOn(all []openapi.VolumeHost) (hosts []string) {
	for _, h := range all {
		if h.Pinned {
			hosts = append(hosts, h.Host)
		}
	}
	return hosts
}

// hostsOf asks etcd, and not a server's view, which may lag.
func (c *Controller) hostsOf(ctx context.Context, v *openapi.Volume) ([]openapi.VolumeHost, error) {
	rsp, err := checked(c.API.GetVolumeHostsWithResponse(ctx, v.VolumeID, nil))
	if err != nil {
		return nil, err
	}
	return rsp.JSON200.Hosts, nil
}

// ControllerPublishVolume implements the CSI.
func (c *Controller) ControllerPublishVolume(ctx context.Context, r *spec.ControllerPublishVolumeRequest) (*spec.ControllerPublishVolumeResponse, error) {
	if err := cmp.Or(need("volume_id", r.GetVolumeId(), "node_id", r.GetNodeId()), checkCapabilities(r.GetVolumeCapability())); err != nil {
		return nil, err
	}
	host, ok := strings.CutPrefix(r.GetNodeId(), nodePrefix)
	if !ok || host == "" {
		return nil, status.Errorf(codes.NotFound, "there is no node %.300q", r.GetNodeId())
	}
	v, err := c.volume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	if v.Name != r.GetVolumeId() {
		return nil, status.Errorf(codes.NotFound, "the volumeHandle is %s: must be the volume's name, %s", r.GetVolumeId(), v.Name)
	}
	all, err := c.hostsOf(ctx, v)
	switch hosts := publishedOn(all); {
	case err != nil, slices.Contains(hosts, host):
	case len(hosts) == 0:
		err = c.Run(ctx, "takeover", v.VolumeID, "--hostname="+host)
	case len(hosts) == 1 && migrates(r.GetVolumeCapability()):
		err = c.Run(ctx, "join", v.VolumeID, "--hostname="+host)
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
	v, err := c.find(ctx, r.GetVolumeId())
	if err != nil || v == nil {
		return &spec.ControllerUnpublishVolumeResponse{}, err
	}
	all, err := c.hostsOf(ctx, v)
	for _, h := range all {
		if err == nil && (r.GetNodeId() == "" || r.GetNodeId() == nodePrefix+h.Host) {
			err = c.Run(ctx, "release", v.VolumeID, "--entry="+h.EntryID)
		}
	}
	return &spec.ControllerUnpublishVolumeResponse{}, err
}
