package server

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// PlanRecovery implements api.StrictServerInterface.
func (s *Server) PlanRecovery(
	ctx context.Context, r api.PlanRecoveryRequestObject,
) (api.PlanRecoveryResponseObject, error) {
	plan, err := recovery.PlanFrom(ctx, viewSource{s}, &r.Params, time.Now())
	if broken, ok := errors.AsType[*recovery.RequestError](err); ok {
		return nil, invalid(broken.Member, "%s", broken.Rule)
	} else if err != nil {
		return nil, err
	}
	return api.PlanRecovery200JSONResponse(*plan), nil
}

// viewSource implements recovery.Source with what the caller could also list.
type viewSource struct{ s *Server }

func (v viewSource) Identify(ctx context.Context, f *recovery.Facts) error {
	f.ClusterID, f.Owns = v.s.store.ClusterID(), identity.From(ctx).Owns
	return nil
}

func (v viewSource) Policies(context.Context) (all []openapi.Policy, _ error) {
	for _, p := range v.s.store.View().Policies() {
		all = append(all, policy(p))
	}
	return all, nil
}

func (v viewSource) Backups(ctx context.Context, target, series string) (openapi.BackupList, error) {
	r := api.ListBackupsRequestObject{Target: target, Params: openapi.ListBackupsParams{Volume: series}}
	answer, err := v.s.ListBackups(ctx, r)
	list, _ := answer.(api.ListBackups200JSONResponse)
	return openapi.BackupList(list), err
}

func (v viewSource) UnfinishedJobs(context.Context) (all []openapi.Job, _ error) {
	jobs, _ := v.s.store.View().Jobs("", math.MaxInt, store.JobFilter{Unfinished: true})
	for i := range jobs {
		all = append(all, *job(&jobs[i]))
	}
	return all, nil
}

func (v viewSource) Volumes(context.Context) (all []openapi.Volume, _ error) {
	volumes, _ := v.s.store.View().VolumesAfter("", math.MaxInt)
	for i := range volumes {
		all = append(all, volume(&volumes[i]))
	}
	return all, nil
}

func (v viewSource) Snapshots(_ context.Context, volumeID string) (all []openapi.Snapshot, _ error) {
	snapshots, _ := v.s.store.View().Snapshots(volumeID)
	for i := range snapshots {
		all = append(all, volumeSnapshot(&snapshots[i]))
	}
	return all, nil
}
