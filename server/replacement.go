package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// StartReplacement implements api.StrictServerInterface.
func (s *Server) StartReplacement(
	ctx context.Context, r api.StartReplacementRequestObject,
) (api.StartReplacementResponseObject, error) {
	l, err := s.store.StartReplacement(ctx, store.StartReplacementRequest{
		Log: r.Log, Replica: r.Body.Replica, To: r.Body.To, IdempotencyKey: deref(r.Params.IdempotencyKey),
	})
	if err != nil {
		return nil, err
	}
	if now, ok := s.store.View().Log(l.LogID); ok && now.ModRevision >= l.ModRevision {
		l = &now // a repeated request gets the log's present state
	}
	return api.StartReplacement200JSONResponse{
		Body:    log(l),
		Headers: api.StartReplacement200ResponseHeaders{ETag: s.etag(l.ModRevision)},
	}, nil
}

// AbandonReplacement implements api.StrictServerInterface.
func (s *Server) AbandonReplacement(
	ctx context.Context, r api.AbandonReplacementRequestObject,
) (api.AbandonReplacementResponseObject, error) {
	err := ifMatch(s.generation(), r.Params.IfMatch, func(version *int64) error { return s.store.AbandonReplacement(ctx, r.Log, written(version)) })
	if err != nil {
		return nil, err
	}
	return api.AbandonReplacement204Response{}, nil
}

// ChangeReplicas implements api.StrictServerInterface.
func (s *Server) ChangeReplicas(
	ctx context.Context, r api.ChangeReplicasRequestObject,
) (api.ChangeReplicasResponseObject, error) {
	req := store.SetReplicasRequest{
		Log: r.Log, Epoch: uint64(r.Body.Epoch), Nonce: r.Body.Nonce, SetVersion: uint64(r.Body.SetVersion),
	}
	for _, c := range r.Body.Replicas {
		switch c.State {
		case openapi.ChangeToPresent:
			req.Present = append(req.Present, c.ReplicaID)
		case openapi.ChangeToCondemned:
			req.Condemned = append(req.Condemned, c.ReplicaID)
		}
	}
	l, err := s.store.SetReplicas(ctx, req)
	if err != nil {
		return nil, err
	}
	return api.ChangeReplicas200JSONResponse{
		LogID: l.LogID, Epoch: int64(l.Epoch), SetVersion: int64(l.SetVersion), Replicas: replicas(l.Replicas),
	}, nil
}

// RecordLogEvent implements api.StrictServerInterface.
func (s *Server) RecordLogEvent(
	ctx context.Context, r api.RecordLogEventRequestObject,
) (api.RecordLogEventResponseObject, error) {
	b := r.Body
	req := store.LogEventRequest{
		Writer: store.WriterRef{Log: r.Log, WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce},
		Kind:   store.JournalKind(b.Kind), Detail: b.Detail, IdempotencyKey: deref(r.Params.IdempotencyKey),
	}
	for _, g := range b.GivenUp {
		req.GivenUp = append(req.GivenUp, store.GivenUp{ReplicaID: g.ReplicaID, Detail: g.Detail})
	}
	if err := s.store.RecordLogEvent(ctx, req); err != nil {
		return nil, err
	}
	return api.RecordLogEvent204Response{}, nil
}
