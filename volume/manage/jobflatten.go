package manage

import (
	"context"
	"errors"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// flatten can be repeated: the volume's checkpoint says what is left to copy, and its record says
// which origins are left to release.
func (j *job) flatten(ctx context.Context) (*openapi.JobResult, error) {
	r, err := j.flattenHere(ctx, FlattenOptions{Rate: j.request.BytesPerSecond})
	switch {
	case errors.Is(err, ErrHasClones):
		return nil, owner.Fail(openapi.ProblemConflict, err)
	case errors.Is(err, volume.ErrClosed): // the volume's next writer continues
		return nil, owner.Wait(err, false)
	case err != nil:
		return nil, err
	}
	return &openapi.JobResult{Warnings: r.Warnings, Bytes: r.Copied, Served: j.gateway != nil}, nil
}

// flattenHere flattens the volume that this process serves, or else opens the volume.
func (j *job) flattenHere(ctx context.Context, o FlattenOptions) (*FlattenResult, error) {
	if j.gateway == nil {
		return j.Flatten(ctx, j.volume.VolumeID, o)
	}
	if err := o.check(); err != nil {
		return nil, err
	}
	c := j.begin()
	copied, err := flatten(ctx, j.gateway, o.Rate, c.Feedback)
	return &FlattenResult{resultOf(c, &j.gateway.Record), copied}, err
}
