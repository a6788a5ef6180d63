package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
)

// DeleteVolume implements api.StrictServerInterface.
func (s *Server) DeleteVolume(
	ctx context.Context, r api.DeleteVolumeRequestObject,
) (_ api.DeleteVolumeResponseObject, err error) {
	q, p := r.Params, preferenceIn(ctx)
	origin, hasOptions := deref(q.EmptiedOrigin), q.WithSnapshots != nil || q.KeepObjects != nil
	switch {
	case origin != "" && q.Emptied:
		err = invalid("emptied_origin", "must be without emptied: first one, then the other")
	case hasOptions && (origin != "" || q.Emptied || p.step):
		err = invalid("query", "with_snapshots and keep_objects are for the whole deletion, and not for one of its steps")
	case origin != "":
		err = ifMatch(s.generation(), q.IfMatch, func(version *int64) error {
			return s.store.DropOrigin(ctx, r.Volume, origin, written(version))
		})
	case q.Emptied || p.step:
		err = ifMatch(s.generation(), q.IfMatch, func(version *int64) error {
			return s.store.DeleteVolume(ctx, r.Volume, written(version), q.Emptied)
		})
	default:
		_, err = s.runJob(ctx, p, openapi.JobRequest{
			Kind: openapi.JobDelete, Volume: r.Volume,
			WithSnapshots: deref(q.WithSnapshots), KeepObjects: deref(q.KeepObjects),
		})
	}
	if err != nil {
		return nil, err
	}
	return api.DeleteVolume204Response{}, nil
}
