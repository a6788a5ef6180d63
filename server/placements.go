package server

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/store/placement"
)

// GetPlacement implements api.StrictServerInterface.
func (s *Server) GetPlacement(
	_ context.Context, r api.GetPlacementRequestObject,
) (api.GetPlacementResponseObject, error) {
	want, err := selectors(r.Params.Label)
	if err != nil {
		return nil, err
	}
	view := s.store.View()
	up, down, rev, err := view.PlaceDegraded(placement.Request{
		Replicas:      int(r.Params.Replicas),
		ReplicaBytes:  r.Params.ReplicaSize + store.ReplicaOverheadBytes,
		FailureDomain: placement.FailureDomain(deref(r.Params.FailureDomain)),
		Transport:     string(deref(r.Params.Transport)),
		Media:         string(deref(r.Params.Media)),
		Labels:        want,
		Exclude:       r.Params.Exclude,
	}, int(cmp.Or(deref(r.Params.AckQuorum), r.Params.Replicas)), rand.Uint64())
	if err != nil {
		return nil, err
	}
	ids := slices.Concat(up, down)
	body := api.GetPlacement200JSONResponse{
		Revision: s.generation().encode(rev),
		Daemons:  make([]openapi.PlacedDaemon, len(ids)),
	}
	for i, id := range ids {
		d, _ := view.Daemon(id) // If the daemon was deleted since, only its ID is known.
		body.Daemons[i] = openapi.PlacedDaemon{
			DaemonID: id, Media: openapi.Media(d.Media), FreeBytes: d.FreeBytes, Labels: labelsOf(d.Labels),
		}
	}
	return body, nil
}
