package server

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// RollbackVolume implements api.StrictServerInterface.
func (s *Server) RollbackVolume(
	ctx context.Context, r api.RollbackVolumeRequestObject,
) (api.RollbackVolumeResponseObject, error) {
	request := openapi.JobRequest{Kind: openapi.JobRollback, Volume: r.Volume, Snapshot: r.Body.Snapshot}
	if _, err := s.runJob(ctx, preferenceIn(ctx), request); err != nil {
		return nil, err
	}
	return api.RollbackVolume204Response{}, nil
}

// ListVolumeBackups implements api.StrictServerInterface.
func (s *Server) ListVolumeBackups(
	ctx context.Context, r api.ListVolumeBackupsRequestObject,
) (api.ListVolumeBackupsResponseObject, error) {
	v, err := s.store.OwnVolume(ctx, r.Volume)
	if err != nil {
		return nil, err
	}
	has, targets := deref(v.Protection), []string{r.Params.Target}
	if r.Params.Target == "" {
		targets = s.targetsOf(&has)
	}

	all := api.ListVolumeBackups200JSONResponse{Items: []openapi.Backup{}}
	for _, target := range targets {
		answer, err := s.ListBackups(ctx, api.ListBackupsRequestObject{
			Target: target, Params: openapi.ListBackupsParams{Volume: cmp.Or(has.Site.Series, v.VolumeID)},
		})
		if err != nil {
			return nil, err
		}
		list, _ := answer.(api.ListBackups200JSONResponse)
		for _, b := range list.Items {
			b.Target = target
			all.Items = append(all.Items, b)
		}
	}
	return all, nil
}

// targetsOf returns the targets that may have backups of a volume, sorted.
func (s *Server) targetsOf(has *store.Protection) []string {
	names := slices.AppendSeq([]string{has.Site.Target}, maps.Keys(has.Targets))
	for _, name := range has.Policies {
		p, _ := s.policyNamed(name)
		names = append(names, p.Backup)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}
