package csi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// wantsSharing reports whether a new volume is for writers on many nodes. Claims for one node keep their local gateway.
func (c *Controller) wantsSharing(r *spec.CreateVolumeRequest) (bool, error) {
	text := r.GetParameters()["shared"]
	isOn, err := settings.ParseBool(cmp.Or(strings.TrimSpace(text), "no"))
	if err != nil {
		return false, status.Errorf(codes.InvalidArgument, "the StorageClass has the parameter shared with the value %.80q: %s", text, err)
	}
	wanted := r.GetVolumeCapabilities()
	return isOn && slices.ContainsFunc(wanted, migrates) && !slices.ContainsFunc(wanted, wantsShare), nil
}

func isShared(v *openapi.Volume) bool {
	return v.Clients != nil && v.Clients.Shared
}

func (c *Controller) admit(ctx context.Context, v *openapi.Volume, host string, want *spec.VolumeCapability) error {
	if want.GetBlock() == nil {
		return status.Errorf(codes.InvalidArgument, "volume %s is shared, and several nodes would destroy its file system: use volumeMode Block", v.Name)
	}
	_, err := c.Volumes.Publish(ctx, v.VolumeID, manage.PublishOptions{}) // an operator may have unpublished it
	if err == nil {
		_, err = c.Volumes.ChangeClient(ctx, v.VolumeID, openapi.ClientAdmit, host)
	}
	return err
}

// evict fences the nodes that leave, unless they have disconnected. It repeats an eviction, which may be unconfirmed.
func (c *Controller) evict(ctx context.Context, v *openapi.Volume, leaves func(host string) bool) error {
	rsp, err := checked(c.API.GetVolumeClientsWithResponse(ctx, v.VolumeID))
	if err != nil {
		return err
	}
	if rsp.JSON200.Restored {
		return status.Errorf(codes.Unavailable, "etcd was restored, and the clients of volume %s are not known yet", v.Name)
	}
	for _, client := range rsp.JSON200.Items {
		if err == nil && leaves(client.Name) {
			_, err = c.Volumes.ChangeClient(ctx, v.VolumeID, openapi.ClientEvict, client.Name)
		}
	}
	return err
}

// unshare stops the gateway of a volume that is to be deleted.
func (c *Controller) unshare(ctx context.Context, v *openapi.Volume) error {
	_, err := c.Volumes.Unpublish(ctx, v.VolumeID, manage.UnpublishOptions{})
	if openapi.IsProblem(err, openapi.ProblemConflict) {
		return status.Error(codes.FailedPrecondition, err.Error())
	}
	return err
}
