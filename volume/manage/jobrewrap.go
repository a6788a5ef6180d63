package manage

import (
	"context"
	"errors"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// rewrap can be repeated: each attempt begins with the keys of the newest checkpoint.
func (j *job) rewrap(ctx context.Context) (_ *openapi.JobResult, err error) {
	if j.gateway != nil {
		err = j.gateway.Rewrap(ctx, j.request.MasterKey)
	} else {
		t := &target{Cluster: j.begin(), volume: openapi.Volume{VolumeID: j.volume.VolumeID}}
		err = t.openGateway(ctx, "", func(g *gateway.Gateway) error { return g.Rewrap(ctx, j.request.MasterKey) })
	}
	switch {
	case errors.Is(err, volume.ErrClosed): // the volume's next writer continues
		return nil, owner.Wait(err, false)
	case err != nil:
		return nil, err
	}
	return &openapi.JobResult{Served: j.gateway != nil}, nil
}
