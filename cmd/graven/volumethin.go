package main

import (
	"context"

	"github.com/gravenio/graven/openapi"
)

// warnThin says so if the store can't hold a new volume's whole size.
func (a *app) warnThin(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume) {
	room, known := (&snapshots{app: a, api: api}).roomOf(ctx, v, 0)
	if known && room.most < uint64(v.SizeBytes) {
		note(a.err, "warning: the volume can hold %s, and its store has room for only %s: writes beyond that fail until you add room", humanSize(v.SizeBytes), humanSize(room.most))
	}
}
