package manage

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// PlanRecovery says what a restore of many volumes, new standbys, a promotion or a demotion would do with each volume,
// and why. It changes nothing. The request and the plan are those of GET /v1/recovery-plan, but the method reads a
// target itself if [Options.Targets] has its file.
func (m *Manager) PlanRecovery(ctx context.Context, r openapi.PlanRecoveryParams) (_ *openapi.RecoveryPlan, err error) {
	defer classify(ctx, &err)
	plan, err := planner.PlanFrom(ctx, apiSource{m}, &r, time.Now())
	if _, isInvalid := errors.AsType[*planner.RequestError](err); isInvalid {
		err = fault.Mark(err, fault.ErrInvalid)
	}
	return plan, err
}

// apiSource implements planner.Source.
type apiSource struct{ m *Manager }

func (s apiSource) Identify(ctx context.Context, f *planner.Facts) error {
	status, err := apicall.Answer[openapi.Status](s.m.cluster.API.GetStatusWithResponse(ctx))
	f.ClusterID = status.ClusterID
	if c := status.Caller; c != nil {
		f.Owns = rightsOf(c.Name, c.Groups, slices.Contains(c.Roles, string(identity.RoleAdmin)))
	}
	return err
}

func (s apiSource) Policies(ctx context.Context) ([]openapi.Policy, error) {
	list, err := apicall.Answer[openapi.PolicyList](s.m.cluster.API.ListPoliciesWithResponse(ctx))
	return list.Items, err
}

func (s apiSource) Backups(ctx context.Context, target, series string) (openapi.BackupList, error) {
	_, err := s.m.targets.Read(target)
	if s.m.targets != "" && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return s.m.listWhole(ctx, target, backup.Query{Volume: series})
	}
	api := s.m.cluster.API
	ctx = apiclient.WithTimeout(ctx, 10*time.Minute) // the agent reads a part of each manifest
	params := &openapi.ListBackupsParams{Volume: series}
	return apicall.Answer[openapi.BackupList](api.ListBackupsWithResponse(ctx, target, params))
}

func (s apiSource) UnfinishedJobs(ctx context.Context) ([]openapi.Job, error) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		p := &openapi.ListJobsParams{Unfinished: true, Continue: from, Limit: limit}
		return s.m.cluster.API.ListJobsWithResponse(ctx, p)
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.JobList](body)
	return list.Items, err
}

func (s apiSource) Volumes(ctx context.Context) ([]openapi.Volume, error) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return s.m.cluster.API.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Continue: from, Limit: limit})
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.VolumeList](body)
	return list.Items, err
}

func (s apiSource) Snapshots(ctx context.Context, volumeID string) ([]openapi.Snapshot, error) {
	list, err := apicall.Answer[openapi.SnapshotList](s.m.cluster.API.ListSnapshotsWithResponse(ctx, volumeID))
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, nil
	}
	return list.Items, err
}

// holdsAtOnce is how many series HoldBackups changes at a time.
const holdsAtOnce = 16

// HoldBackups keeps policies from deleting the backups of a plan while its jobs wait: a job holds its backup only once
// it has begun. ids has a backup's ID by its series, or "" to release that series. A hold lasts a week, also beside
// later ones. HoldBackups needs the target's file, and holds nothing in a target that it can only read.
func (m *Manager) HoldBackups(ctx context.Context, target string, ids map[string]string) error {
	_, err := m.inTarget(ctx, target, func(t *openTarget) ([]*backup.Backup, error) {
		var cluster planner.Facts
		if err := (apiSource{m}).Identify(ctx, &cluster); err != nil {
			return nil, err
		}
		var running errgroup.Group
		running.SetLimit(holdsAtOnce)
		for series, id := range ids {
			running.Go(func() error { return t.Hold(ctx, series, id, "plan"+cluster.ClusterID) })
		}
		return nil, running.Wait()
	})
	return err
}
