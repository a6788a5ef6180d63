package manage

import (
	"context"
	"errors"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

// JobRequest returns the job that creates a volume with these options; see apiclient.Volumes.Start.
// It fails for an invalid Store, and for an Image, which no other process could read.
func (o *CreateOptions) JobRequest(name string) (r openapi.JobRequest, err error) {
	if o.Image != nil {
		return r, fault.Invalidf("a job can't read an image")
	}
	r = openapi.JobRequest{Kind: openapi.JobCreate, Volume: name, SizeBytes: o.Size}
	spec.Into(&r, o.spec())
	if o.isClone() {
		r.Kind, r.From = openapi.JobClone, &openapi.SnapshotOf{Volume: o.From.Volume, Snapshot: o.From.Snapshot}
	}
	r.Store, err = jobclient.StoreURL(o.Store)
	return r, err
}

// createOptions is the reverse of JobRequest.
func (j *job) createOptions() CreateOptions {
	q := &j.request
	return CreateOptions{Size: q.SizeBytes, Store: q.Store, Spec: spec.Of(q), holdOnly: true}
}

// create creates a volume or a clone. The volume gets the job's ID, by which a later owner knows it.
func (j *job) create(ctx context.Context) (*openapi.JobResult, error) {
	o := j.createOptions()
	if from := j.Job.Origin; from != nil {
		o.From = SnapshotName{from.VolumeID, from.SnapshotID}
	}
	if j.again() {
		switch v, err := j.Find(ctx, j.volume.VolumeID); {
		case err == nil:
			return j.completeCreation(ctx, v, o)
		case !errors.Is(err, ErrNotFound):
			return nil, err
		}
	}
	r, err := j.Create(ctx, j.volume.Name, o)
	if err != nil {
		return nil, err
	}
	return created(&r.Record, r.Warnings), nil
}

// completeCreation continues with the volume that an earlier owner has recorded. A guest may use
// that volume by now, and the snapshot of a clone may have been deleted.
func (j *job) completeCreation(ctx context.Context, v *openapi.Volume, o CreateOptions) (*openapi.JobResult, error) {
	c := &creation{Cluster: j.begin(), o: o, made: *v}
	var err error
	switch {
	case v.ClonedFrom == nil:
	case v.State != openapi.VolumeServed:
		err = c.makeClone(ctx, v.ClonedFrom.Volume, v.SizeBytes)
	case o.Size > v.SizeBytes:
		err = (&target{Cluster: c.Cluster, volume: *v}).resize(ctx, o.Size, false)
		c.made.SizeBytes = o.Size
	}
	if err != nil {
		return nil, err
	}
	warnHostRisk(c.Cluster, &c.made)
	warnDegraded(c.Cluster, &c.made)
	return created(&c.made, c.Feedback.Warnings()), nil
}

func created(v *openapi.Volume, warnings []string) *openapi.JobResult {
	r := &openapi.JobResult{Warnings: warnings, SizeBytes: v.SizeBytes}
	if len(v.Stores) > 0 {
		r.Store = v.Stores[0].URL
	}
	return r
}
