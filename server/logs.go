package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ListLogs implements api.StrictServerInterface.
func (s *Server) ListLogs(_ context.Context, r api.ListLogsRequestObject) (api.ListLogsResponseObject, error) {
	last, n, err := pageStart(r.Params.Limit, r.Params.Continue)
	if err != nil {
		return nil, err
	}
	items, rev := s.snapshots.logsAfter(s.store.View(), last, n+1, logFilters(&r.Params), s.narrowing(r.Params.Search, r.Params.Troubled))
	items, next := cut(items, n, func(l *store.Log) string { return l.Name })
	body := openapi.LogList{Items: make([]openapi.Log, len(items)), Continue: next}
	for i := range items {
		body.Items[i] = log(&items[i])
	}
	return api.ListLogs200JSONResponse{
		Body:    body,
		Headers: api.ListLogs200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}

// logTags returns what a log can be filtered by.
func logTags(l *store.Log) []string {
	tags := []string{all, tagState + string(l.State)}
	for i := range l.Replicas {
		tags = append(tags, tagDaemon+l.Replicas[i].DaemonID)
	}
	return tags
}

// logFilters returns the tags that a log must have to pass the request's filters.
func logFilters(p *openapi.ListLogsParams) []string {
	var tags []string
	if p.State != nil {
		tags = append(tags, tagState+string(*p.State))
	}
	if p.Daemon != nil {
		tags = append(tags, tagDaemon+*p.Daemon)
	}
	return tags
}

// GetLog implements api.StrictServerInterface.
func (s *Server) GetLog(_ context.Context, r api.GetLogRequestObject) (api.GetLogResponseObject, error) {
	view := s.store.View()
	rev := view.Revision()
	l, ok := view.Log(r.Log)
	if !ok {
		return nil, &notFoundError{"log", r.Log}
	}
	return api.GetLog200JSONResponse{
		Body:    log(&l),
		Headers: api.GetLog200ResponseHeaders{ETag: s.etag(l.ModRevision), GravenRevision: s.generation().encode(rev)},
	}, nil
}

// SetLogOwner implements api.StrictServerInterface.
func (s *Server) SetLogOwner(
	ctx context.Context, r api.SetLogOwnerRequestObject,
) (api.SetLogOwnerResponseObject, error) {
	err := ifMatch(s.generation(), r.Params.IfMatch, func(version *int64) error {
		return s.store.SetLogOwner(ctx, r.Log, store.Ownership{Owner: r.Body.Owner, Groups: r.Body.Groups}, written(version))
	})
	if err != nil {
		return nil, err
	}
	return api.SetLogOwner204Response{}, nil
}

// DeleteLog implements api.StrictServerInterface.
func (s *Server) DeleteLog(ctx context.Context, r api.DeleteLogRequestObject) (api.DeleteLogResponseObject, error) {
	err := ifMatch(s.generation(), r.Params.IfMatch, func(version *int64) error { return s.store.DeleteLog(ctx, r.Log, written(version)) })
	if err != nil {
		return nil, err
	}
	return api.DeleteLog204Response{}, nil
}
