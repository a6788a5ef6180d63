package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/limitops"
	"github.com/gravenio/graven/store"
)

// limitOps implements limitops.StrictServerInterface.
type limitOps struct{ *Server }

func (s limitOps) GetVolumeLimits(
	_ context.Context, r limitops.GetVolumeLimitsRequestObject,
) (limitops.GetVolumeLimitsResponseObject, error) {
	v, ok := s.store.View().Volume(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	return limitops.GetVolumeLimits200JSONResponse(volumeLimits(v.Limits)), nil
}

func (s limitOps) SetVolumeLimits(
	ctx context.Context, r limitops.SetVolumeLimitsRequestObject,
) (limitops.SetVolumeLimitsResponseObject, error) {
	if err := s.setLimits(ctx, r.Volume, *r.Body); err != nil {
		return nil, err
	}
	return limitops.SetVolumeLimits200JSONResponse(*r.Body), nil
}

func (s *Server) setLimits(ctx context.Context, volume string, to openapi.SetVolumeLimitsRequest) error {
	return s.store.SetLimits(ctx, volume, store.VolumeLimits{
		IOPS: to.IOPS, BytesPerSecond: to.BytesPerSecond, BurstSeconds: to.BurstSeconds,
	})
}

func volumeLimits(l store.VolumeLimits) openapi.VolumeLimits {
	return openapi.VolumeLimits{IOPS: l.IOPS, BytesPerSecond: l.BytesPerSecond, BurstSeconds: l.BurstSeconds}
}
