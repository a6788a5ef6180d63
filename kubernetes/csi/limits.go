package csi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
)

func isLimit(parameter string) bool {
	return slices.Contains(strings.Fields(limits.RateNames), parameter)
}

// parseLimits reads the parameters of a class into a change.
func parseLimits(change *limits.Change, class string, parameters map[string]string) error {
	for _, key := range slices.DeleteFunc(slices.Sorted(maps.Keys(parameters)), isProtection) {
		if err := limits.Parse(change, key, parameters[key]); err != nil && !strings.HasPrefix(key, kubernetesPrefix) {
			return status.Errorf(codes.InvalidArgument, "the %s has the parameter %.80q with the value %.80q: %s",
				class, key, parameters[key], err)
		}
	}
	return nil
}

// firstLimits returns the limits of a new volume. Its VolumeAttributesClass overrides its StorageClass.
func firstLimits(r *spec.CreateVolumeRequest) (change limits.Change, err error) {
	class := maps.Clone(r.GetParameters())
	maps.DeleteFunc(class, func(key, _ string) bool { return !isLimit(key) })
	err = cmp.Or(parseLimits(&change, "StorageClass", class),
		parseLimits(&change, "VolumeAttributesClass", r.GetMutableParameters()))
	if err == nil {
		_, err = limits.Apply(change, openapi.VolumeLimits{})
	}
	return change, err
}

func (c *Controller) limit(ctx context.Context, v *openapi.Volume, change limits.Change) error {
	to, err := limits.Apply(change, v.Limits)
	if err != nil || change == (limits.Change{}) {
		return err
	}
	body := openapi.SetVolumeLimitsRequest(to)
	_, err = checked(c.API.SetVolumeLimitsWithResponse(ctx, v.VolumeID, nil, body))
	return err
}

// modify changes both limits and policies, or neither.
func (c *Controller) modify(
	ctx context.Context, v *openapi.Volume, change limits.Change, p openapi.SetProtectionRequest,
) error {
	to, err := limits.Apply(change, v.Limits)
	if err != nil {
		return err
	}
	if to == v.Limits || p == (openapi.SetProtectionRequest{}) {
		if err := c.protect(ctx, v, p); err != nil {
			return err
		}
		return c.limit(ctx, v, change)
	}
	body := openapi.UpdateVolumeRequest{Policies: p.Policies, Together: p.Together, Limits: limits.Patch(to)}
	_, err = checked(c.API.UpdateVolumeWithResponse(ctx, v.VolumeID, nil, body))
	return err
}

// ControllerModifyVolume implements the CSI. A setting that the request does not name stays as it is.
func (c *Controller) ControllerModifyVolume(
	ctx context.Context, r *spec.ControllerModifyVolumeRequest,
) (*spec.ControllerModifyVolumeResponse, error) {
	var change limits.Change
	wrong := parseLimits(&change, "VolumeAttributesClass", r.GetMutableParameters())
	protection, wrongPolicy := c.protectionOf(ctx, r.GetMutableParameters())
	if err := cmp.Or(need("volume_id", r.GetVolumeId()), wrong, wrongPolicy); err != nil {
		return nil, err
	}
	v, err := c.volume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	return &spec.ControllerModifyVolumeResponse{}, c.modify(ctx, v, change, protection)
}
