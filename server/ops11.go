package server

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/manageops"
	"github.com/gravenio/graven/server/internal/ops11"
	"github.com/gravenio/graven/store"
)

// api11 implements ops11.StrictServerInterface.
type api11 struct{ *Server }

// api11 is operations for those of package ops11.
func (s *Server) api11() *ops11.ServerInterfaceWrapper {
	audit := func(next ops11.StrictHandlerFunc, id string) ops11.StrictHandlerFunc {
		return ops11.StrictHandlerFunc(keepAuditAttrs(openapi.StrictHandlerFunc(next), id))
	}
	return &ops11.ServerInterfaceWrapper{
		Handler: ops11.NewStrictHandlerWithOptions(api11{s}, []ops11.StrictMiddlewareFunc{audit},
			ops11.StrictHTTPServerOptions{
				RequestErrorHandlerFunc:  s.failDecode,
				ResponseErrorHandlerFunc: s.acceptOrFail,
			}),
		ErrorHandlerFunc: s.failDecode,
	}
}

func (s api11) RollbackVolume(
	ctx context.Context, r ops11.RollbackVolumeRequestObject,
) (ops11.RollbackVolumeResponseObject, error) {
	request := openapi.JobRequest{Kind: openapi.JobRollback, Volume: r.Volume, Snapshot: r.Body.Snapshot}
	if _, err := s.runJob(ctx, preferenceIn(ctx), request); err != nil {
		return nil, err
	}
	return ops11.RollbackVolume204Response{}, nil
}

func (s api11) ListVolumeBackups(
	ctx context.Context, r ops11.ListVolumeBackupsRequestObject,
) (ops11.ListVolumeBackupsResponseObject, error) {
	v, err := s.store.OwnVolume(ctx, r.Volume)
	if err != nil {
		return nil, err
	}
	has, targets := deref(v.Protection), []string{r.Params.Target}
	if r.Params.Target == "" {
		targets = s.targetsOf(&has)
	}

	all := ops11.ListVolumeBackups200JSONResponse{Items: []openapi.Backup{}}
	for _, target := range targets {
		answer, err := manageOps(s).ListBackups(ctx, manageops.ListBackupsRequestObject{
			Target: target, Params: openapi.ListBackupsParams{Volume: cmp.Or(has.Site.Series, v.VolumeID)},
		})
		if err != nil {
			return nil, err
		}
		list, _ := answer.(manageops.ListBackups200JSONResponse)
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
