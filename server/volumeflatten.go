package server

import (
	"context"

	"github.com/gravenio/graven/openapi/volumeops"
	"github.com/gravenio/graven/store"
)

// VolumeFlattened implements volumeops.StrictServerInterface.
func (s volumeOps) VolumeFlattened(ctx context.Context, r volumeops.VolumeFlattenedRequestObject) (volumeops.VolumeFlattenedResponseObject, error) {
	b := r.Body
	toEmpty, err := s.store.ReleaseOrigins(ctx, r.Volume, store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce}, b.Checkpoint, b.EmptiedOrigin)
	if err != nil {
		return nil, err
	}
	return volumeops.VolumeFlattened200JSONResponse{EmptyOrigin: toEmpty}, nil
}
