package server

import (
	"context"

	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// VolumeFlattened implements api.StrictServerInterface.
func (s *Server) VolumeFlattened(
	ctx context.Context, r api.VolumeFlattenedRequestObject,
) (api.VolumeFlattenedResponseObject, error) {
	b := r.Body
	toEmpty, err := s.store.ReleaseOrigins(ctx, r.Volume, store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce}, b.Checkpoint, b.EmptiedOrigin)
	if err != nil {
		return nil, err
	}
	return api.VolumeFlattened200JSONResponse{EmptyOrigin: toEmpty}, nil
}
