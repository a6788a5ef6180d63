package manage

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
)

// reachStores returns an error of the problem type store-unreachable if this host can't use a folder
// or a bucket that a job needs. Another host may be able to, so the job must not fail here.
func reachStores(ctx context.Context, c *gateway.Cluster, job *openapi.Job) error {
	if job.Request.KeepObjects || job.Kind == openapi.JobVerify || job.Kind == openapi.JobDeleteBackup {
		return nil
	}
	if store := job.Request.Store; store != "" {
		if _, _, err := newStore(ctx, c, store); err != nil && !errors.Is(err, ErrInvalid) {
			return unreachable(ctx, store, err)
		}
	}
	volumes := job.Volumes
	if job.Origin != nil {
		volumes = []openapi.JobVolume{*job.Origin}
	}
	for _, one := range volumes {
		v, err := c.Find(ctx, one.VolumeID)
		reads := job.Kind == openapi.JobCheck || job.Kind == openapi.JobClone || job.Kind == openapi.JobBackup
		if err != nil || v.State == openapi.VolumeServed && !reads {
			continue // the job creates the volume, will say what is wrong, or leaves the store to the gateway
		}
		for i := range v.Stores {
			if err := reachStore(ctx, &v, &v.Stores[i]); err != nil {
				return unreachable(ctx, v.Stores[i].URL, err)
			}
		}
	}
	return nil
}

func reachStore(ctx context.Context, v *openapi.Volume, at *openapi.VolumeStore) error {
	if at.URL == apicall.ClusterStore {
		return nil
	}
	store, err := gateway.OpenStoreAt(ctx, v, at)
	if err != nil {
		return err
	}
	return store.Close()
}

func unreachable(ctx context.Context, store string, err error) error {
	if ctx.Err() != nil || gateway.IsUnreachable(err) {
		return err
	}
	return fault.Mark(fmt.Errorf("this host can't reach %s: %s", store, err.Error()), &openapi.ProblemError{Problem: openapi.Problem{Type: openapi.ProblemStoreUnreachable}})
}
