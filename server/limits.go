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
	err := s.ifUnchanged(ctx, r.Volume, func(ctx context.Context, id string) error {
		return s.setLimits(ctx, id, *r.Body)
	})
	if err != nil {
		return nil, err
	}
	return manageops.SetVolumeLimits200JSONResponse(*r.Body), nil
}

func (s *Server) setLimits(ctx context.Context, volume string, to openapi.SetVolumeLimitsRequest) error {
	return s.store.SetLimits(ctx, volume, storeLimits(to))
}

func storeLimits(to openapi.SetVolumeLimitsRequest) store.VolumeLimits {
	return store.VolumeLimits{
		IOPS: to.IOPS, BytesPerSecond: to.BytesPerSecond, BurstSeconds: to.BurstSeconds, Locked: to.Locked,
	}
}

func volumeLimits(l store.VolumeLimits) openapi.VolumeLimits {
	return openapi.VolumeLimits{
		IOPS: l.IOPS, BytesPerSecond: l.BytesPerSecond, BurstSeconds: l.BurstSeconds, Locked: l.Locked,
	}
}
