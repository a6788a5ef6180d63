package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/manageops"
	"github.com/gravenio/graven/store"
)

func (s manageOps) ListQuotas(
	_ context.Context, _ manageops.ListQuotasRequestObject,
) (manageops.ListQuotasResponseObject, error) {
	list := manageops.ListQuotas200JSONResponse{Items: []openapi.Quota{}}
	for _, q := range s.store.View().Quotas() {
		list.Items = append(list.Items, quota(&q))
	}
	return list, nil
}

func (s manageOps) GetQuota(
	_ context.Context, r manageops.GetQuotaRequestObject,
) (manageops.GetQuotaResponseObject, error) {
	holder := store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}
	for _, q := range s.store.View().Quotas() {
		if q.QuotaHolder == holder {
			return manageops.GetQuota200JSONResponse(quota(&q)), nil
		}
	}
	return nil, &notFoundError{"quota of", holder.String()}
}

func (s manageOps) SetQuota(
	ctx context.Context, r manageops.SetQuotaRequestObject,
) (manageops.SetQuotaResponseObject, error) {
	most := store.QuotaAmount{SizeBytes: r.Body.SizeBytes, Volumes: r.Body.Volumes, LogBytes: r.Body.LogBytes}
	q, err := s.store.SetQuota(ctx, store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}, most)
	if err != nil {
		return nil, err
	}
	return manageops.SetQuota200JSONResponse(quota(&q)), nil
}

func (s manageOps) DeleteQuota(
	ctx context.Context, r manageops.DeleteQuotaRequestObject,
) (manageops.DeleteQuotaResponseObject, error) {
	if err := s.store.DeleteQuota(ctx, store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}); err != nil {
		return nil, err
	}
	return manageops.DeleteQuota204Response{}, nil
}

func (s manageOps) ReserveGrowth(
	ctx context.Context, r manageops.ReserveGrowthRequestObject,
) (manageops.ReserveGrowthResponseObject, error) {
	if err := s.store.ReserveGrowth(ctx, r.Volume, r.Body.SizeBytes); err != nil {
		return nil, err
	}
	return manageops.ReserveGrowth204Response{}, nil
}

func quota(q *store.Quota) openapi.Quota {
	return openapi.Quota{
		Kind: openapi.QuotaKind(q.Kind), Name: q.Name, SizeBytes: q.Most.SizeBytes, Volumes: q.Most.Volumes,
		UsedSizeBytes: q.Used.SizeBytes, UsedVolumes: q.Used.Volumes, Exceeded: q.Exceeded(),
		LogBytes: q.Most.LogBytes, UsedLogBytes: q.Used.LogBytes,
	}
}
