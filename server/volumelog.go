package server

import (
	"cmp"
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ReplaceVolumeLog implements api.StrictServerInterface.
func (s *Server) ReplaceVolumeLog(
	ctx context.Context, r api.ReplaceVolumeLogRequestObject,
) (api.ReplaceVolumeLogResponseObject, error) {
	key := deref(r.Params.IdempotencyKey)
	hash, err := hashOf(r) // with the volume
	if err != nil {
		return nil, err
	}
	var v *store.Volume
	if r.Body.Handover != nil {
		v, err = s.handOver(ctx, r.Volume, r.Body, key, hash)
	} else if v, err = s.store.CreatedVolume(ctx, key, hash); err == nil && v == nil {
		v, err = s.replaceVolumeLog(ctx, r.Volume, r.Body, key, hash)
	}
	if err != nil {
		return nil, err
	}
	if now, ok := s.store.View().Volume(v.VolumeID); ok {
		v = &now
	}
	return api.ReplaceVolumeLog201JSONResponse{
		Body:    volume(v),
		Headers: api.ReplaceVolumeLog201ResponseHeaders{ETag: s.etag(v.ModRevision)},
	}, nil
}

func (s *Server) replaceVolumeLog(ctx context.Context, name string, b *openapi.ReplaceVolumeLogRequest, key, hash string) (*store.Volume, error) {
	old, ok := s.store.View().Volume(name)
	if !ok {
		return nil, &notFoundError{"volume", name}
	}
	log, err := newCreate(s.likeLog(&old.Log, b), key)
	if err != nil {
		return nil, err
	}
	log.log.RequestHash = hash
	return create(ctx, s, log, func(l store.CreateLogRequest) (*store.Volume, error) {
		return s.store.ReplaceVolumeLog(ctx, old.VolumeID, b.LogID, l)
	})
}

// likeLog returns the request for a log that differs from the old one only in what b has.
func (s *Server) likeLog(old *store.Log, b *openapi.ReplaceVolumeLogRequest) openapi.CreateLogRequest {
	out := openapi.CreateLogRequest{
		Replicas: b.Replicas, AckQuorum: b.AckQuorum, CapacityBytes: cmp.Or(b.LogCapacityBytes, old.CapacityBytes),
	}
	if out.Replicas == 0 {
		_, members := old.Copies()
		out.Replicas, out.AckQuorum = int32(members), cmp.Or(b.AckQuorum, int32(old.AckQuorum))
	}
	if b.Placement != nil {
		out.Placement = *b.Placement
		return out
	}
	out.Placement = placementRules(old.Placement)
	return out
}

func placementRules(rules store.PlacementRules) openapi.PlacementRules {
	return openapi.PlacementRules{
		FailureDomain: openapi.FailureDomain(rules.FailureDomain), Transport: openapi.Transport(rules.Transport),
		Media: openapi.Media(rules.Media), Labels: rules.Labels,
	}
}
