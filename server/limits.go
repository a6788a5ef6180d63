package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// GetVolumeLimits implements api.StrictServerInterface.
func (s *Server) GetVolumeLimits(
	_ context.Context, r api.GetVolumeLimitsRequestObject,
) (api.GetVolumeLimitsResponseObject, error) {
	v, ok := s.store.View().Volume(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	return api.GetVolumeLimits200JSONResponse(volumeLimits(v.Limits)), nil
}

// SetVolumeLimits implements api.StrictServerInterface.
func (s *Server) SetVolumeLimits(
	ctx context.Context, r api.SetVolumeLimitsRequestObject,
) (api.SetVolumeLimitsResponseObject, error) {
	err := s.ifUnchanged(ctx, r.Volume, func(ctx context.Context, id string) error {
		return s.setLimits(ctx, id, *r.Body)
	})
	if err != nil {
		return nil, err
	}
	return api.SetVolumeLimits200JSONResponse(*r.Body), nil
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
