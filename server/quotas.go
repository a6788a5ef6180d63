package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/limitops"
	"github.com/gravenio/graven/store"
)

func (s limitOps) ListQuotas(
	_ context.Context, _ limitops.ListQuotasRequestObject,
) (limitops.ListQuotasResponseObject, error) {
	list := limitops.ListQuotas200JSONResponse{Items: []openapi.Quota{}}
	for _, q := range s.store.View().Quotas() {
		list.Items = append(list.Items, quota(&q))
	}
	return list, nil
}

func (s limitOps) GetQuota(
	_ context.Context, r limitops.GetQuotaRequestObject,
) (limitops.GetQuotaResponseObject, error) {
	holder := store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}
	for _, q := range s.store.View().Quotas() {
		if q.QuotaHolder == holder {
			return limitops.GetQuota200JSONResponse(quota(&q)), nil
		}
	}
	return nil, &notFoundError{"quota of", holder.String()}
}

func (s limitOps) SetQuota(
	ctx context.Context, r limitops.SetQuotaRequestObject,
) (limitops.SetQuotaResponseObject, error) {
	most := store.QuotaAmount{SizeBytes: r.Body.SizeBytes, Volumes: r.Body.Volumes}
	q, err := s.store.SetQuota(ctx, store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}, most)
	if err != nil {
		return nil, err
	}
	return limitops.SetQuota200JSONResponse(quota(&q)), nil
}

func (s limitOps) DeleteQuota(
	ctx context.Context, r limitops.DeleteQuotaRequestObject,
) (limitops.DeleteQuotaResponseObject, error) {
	if err := s.store.DeleteQuota(ctx, store.QuotaHolder{Kind: string(r.Kind), Name: r.Name}); err != nil {
		return nil, err
	}
	return limitops.DeleteQuota204Response{}, nil
}

func (s limitOps) ReserveGrowth(
	ctx context.Context, r limitops.ReserveGrowthRequestObject,
) (limitops.ReserveGrowthResponseObject, error) {
	if err := s.store.ReserveGrowth(ctx, r.Volume, r.Body.SizeBytes); err != nil {
		return nil, err
	}
	return limitops.ReserveGrowth204Response{}, nil
}

func quota(q *store.Quota) openapi.Quota {
	return openapi.Quota{
		Kind: openapi.QuotaKind(q.Kind), Name: q.Name, SizeBytes: q.Most.SizeBytes, Volumes: q.Most.Volumes,
		UsedSizeBytes: q.Used.SizeBytes, UsedVolumes: q.Used.Volumes, Exceeded: q.Exceeded(),
	}
}
