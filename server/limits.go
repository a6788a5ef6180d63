package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/manageops"
	"github.com/gravenio/graven/store"
)

func (s manageOps) GetVolumeLimits(
	_ context.Context, r manageops.GetVolumeLimitsRequestObject,
) (manageops.GetVolumeLimitsResponseObject, error) {
	v, ok := s.store.View().Volume(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	return manageops.GetVolumeLimits200JSONResponse(volumeLimits(v.Limits)), nil
}

func (s manageOps) SetVolumeLimits(
	ctx context.Context, r manageops.SetVolumeLimitsRequestObject,
) (manageops.SetVolumeLimitsResponseObject, error) {
	if err := s.setLimits(ctx, r.Volume, *r.Body); err != nil {
		return nil, err
	}
	return manageops.SetVolumeLimits200JSONResponse(*r.Body), nil
}

func (s *Server) setLimits(ctx context.Context, volume string, to openapi.SetVolumeLimitsRequest) error {
	return s.store.SetLimits(ctx, volume, store.VolumeLimits{
		IOPS: to.IOPS, BytesPerSecond: to.BytesPerSecond, BurstSeconds: to.BurstSeconds,
	})
}

func volumeLimits(l store.VolumeLimits) openapi.VolumeLimits {
	return openapi.VolumeLimits{IOPS: l.IOPS, BytesPerSecond: l.BytesPerSecond, BurstSeconds: l.BurstSeconds}
}
