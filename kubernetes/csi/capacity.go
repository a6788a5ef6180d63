package csi

import (
	"cmp"
	"context"
	"errors"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// GetCapacity implements the CSI. Volumes are thin, so a volume can be larger than the capacity.
func (c *Controller) GetCapacity(ctx context.Context, r *spec.GetCapacityRequest) (*spec.GetCapacityResponse, error) {
	class, err := classOf(&spec.CreateVolumeRequest{Parameters: r.GetParameters()})
	if err != nil {
		return nil, err
	}
	o, err := optionsOf(class)
	if err != nil {
		return nil, err
	}
	var free int64
	if c.mayHave(r) {
		if free, err = c.capacity(ctx, &o); err != nil {
			return nil, err
		}
	}
	if free == 0 {
		return &spec.GetCapacityResponse{MaximumVolumeSize: wrapperspb.Int64(0)}, nil
	}
	return &spec.GetCapacityResponse{AvailableCapacity: free, MaximumVolumeSize: wrapperspb.Int64(c.MaxSize)}, nil
}

// mayHave reports whether volumes can have a request's topology and capabilities. The provisioner
// asks with a capability that has no access mode.
func (c *Controller) mayHave(r *spec.GetCapacityRequest) bool {
	for _, want := range r.GetVolumeCapabilities() {
		name := nameFor(&spec.CreateVolumeRequest{VolumeCapabilities: []*spec.VolumeCapability{want}})
		hasMode := want.GetAccessMode().GetMode() != spec.VolumeCapability_AccessMode_UNKNOWN
		if hasMode && (checkCapabilities(name, want) != nil || c.checkHasShares(name) != nil) {
			return false
		}
	}
	return r.GetAccessibleTopology() == nil || r.GetAccessibleTopology().GetSegments()[clusterKey] == c.Cluster
}

// capacity returns how many bytes new volumes can store, or 0 if no log fits. The API does not know
// the free space of a folder or a bucket, so that counts as the largest volume.
func (c *Controller) capacity(ctx context.Context, o *manage.CreateOptions) (int64, error) {
	if err := c.placeLog(ctx, o); openapi.IsProblem(err, openapi.ProblemNoPlacement) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	defaults, err := checked(c.API.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: new(int32(1))}))
	if err != nil {
		return 0, err
	}
	store := cmp.Or(o.Store, defaults.JSON200.DefaultStore)
	if store == "" {
		return 0, nil
	}
	if !strings.EqualFold(store, apicall.ClusterStore) {
		return c.MaxSize, nil
	}
	rsp, err := checked(c.API.GetStatusWithResponse(ctx))
	if err != nil || rsp.JSON200.StoreBytes == nil {
		return 0, err
	}
	return rsp.JSON200.StoreBytes.Free / int64(cmp.Or(o.Spec.Copies, defaults.JSON200.DefaultCopies, 2)), nil
}

// placeLog returns nil if the log of a new volume can be placed, even if only degraded.
func (c *Controller) placeLog(ctx context.Context, o *manage.CreateOptions) error {
	params := placementOf(o)
	_, err := checked(c.API.GetPlacementWithResponse(ctx, params))
	// Hosts that are down may complete the placement.
	p, ok := errors.AsType[*openapi.ProblemError](err)
	if ok && p.Problem.Placement != nil && len(p.Problem.Placement.DownHosts) > 0 {
		params.AckQuorum = new(cmp.Or(o.Spec.AckQuorum, params.Replicas/2+1))
		_, err = checked(c.API.GetPlacementWithResponse(ctx, params))
	}
	return err
}

// placementOf asks for the daemons of a new volume's log.
func placementOf(o *manage.CreateOptions) *openapi.GetPlacementParams {
	rules := &o.Spec.Placement
	p := &openapi.GetPlacementParams{
		Replicas:    cmp.Or(o.Spec.Replicas, limits.DefaultReplicas),
		ReplicaSize: cmp.Or(o.Spec.LogCapacityBytes, limits.DefaultLogCapacity),
	}
	if rules.FailureDomain != "" {
		p.FailureDomain = &rules.FailureDomain
	}
	if rules.Transport != "" {
		p.Transport = &rules.Transport
	}
	if rules.Media != "" {
		p.Media = &rules.Media
	}
	for key, value := range rules.Labels {
		p.Label = append(p.Label, key+"="+value)
	}
	return p
}
