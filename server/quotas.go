package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ListQuotas implements api.StrictServerInterface.
func (s *Server) ListQuotas(
	_ context.Context, _ api.ListQuotasRequestObject,
) (api.ListQuotasResponseObject, error) {
	list := api.ListQuotas200JSONResponse{Items: []openapi.Quota{}}
	for _, q := range s.store.View().Quotas() {
		list.Items = append(list.Items, quota(&q))
	}
	return list, nil
}

// GetQuota implements api.StrictServerInterface.
func (s *Server) GetQuota(
	_ context.Context, r api.GetQuotaRequestObject,
) (api.GetQuotaResponseObject, error) {
	holder := store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}
	for _, q := range s.store.View().Quotas() {
		if q.QuotaHolder == holder {
			return api.GetQuota200JSONResponse(quota(&q)), nil
		}
	}
	return nil, &notFoundError{"quota of", holder.String()}
}

// SetQuota implements api.StrictServerInterface.
func (s *Server) SetQuota(
	ctx context.Context, r api.SetQuotaRequestObject,
) (api.SetQuotaResponseObject, error) {
	most := store.QuotaAmount{SizeBytes: r.Body.SizeBytes, Volumes: r.Body.Volumes, LogBytes: r.Body.LogBytes}
	q, err := s.store.SetQuota(ctx, store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}, most)
	if err != nil {
		return nil, err
	}
	return api.SetQuota200JSONResponse(quota(&q)), nil
}

// DeleteQuota implements api.StrictServerInterface.
func (s *Server) DeleteQuota(
	ctx context.Context, r api.DeleteQuotaRequestObject,
) (api.DeleteQuotaResponseObject, error) {
	if err := s.store.DeleteQuota(ctx, store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}); err != nil {
		return nil, err
	}
	return api.DeleteQuota204Response{}, nil
}

// ReserveGrowth implements api.StrictServerInterface.
func (s *Server) ReserveGrowth(
	ctx context.Context, r api.ReserveGrowthRequestObject,
) (api.ReserveGrowthResponseObject, error) {
	if err := s.store.ReserveGrowth(ctx, r.Volume, r.Body.SizeBytes); err != nil {
		return nil, err
	}
	return api.ReserveGrowth204Response{}, nil
}

func quota(q *store.Quota) openapi.Quota {
	return openapi.Quota{
		Kind: openapi.QuotaKind(q.Kind), Name: q.Name, SizeBytes: q.Most.SizeBytes, Volumes: q.Most.Volumes,
		UsedSizeBytes: q.Used.SizeBytes, UsedVolumes: q.Used.Volumes, Exceeded: q.Exceeded(),
		LogBytes: q.Most.LogBytes, UsedLogBytes: q.Used.LogBytes,
	}
}
