package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ListOperators implements api.StrictServerInterface.
func (s *Server) ListOperators(
	_ context.Context, r api.ListOperatorsRequestObject,
) (api.ListOperatorsResponseObject, error) {
	last, n, err := pageStart(r.Params.Limit, r.Params.Continue)
	if err != nil {
		return nil, err
	}
	items, rev := s.store.View().OperatorsAfter(last, n+1, func(o *store.Operator) bool { return taskMatches(o, &r.Params) })
	items, next := cut(items, n, func(o *store.Operator) string { return o.OperatorID })
	body := openapi.OperatorList{Items: make([]openapi.OperatorStatus, len(items)), Continue: next}
	for i := range items {
		body.Items[i] = operator(&items[i])
	}
	return api.ListOperators200JSONResponse{
		Body: body, Headers: api.ListOperators200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}

// taskMatches reports whether the task passes the request's filters.
func taskMatches(o *store.Operator, p *openapi.ListOperatorsParams) bool {
	return (p.State == nil || string(*p.State) == string(o.State)) &&
		(p.Kind == nil || string(*p.Kind) == string(o.Kind)) &&
		(p.Daemon == nil || isOn(*p.Daemon, o.DaemonID) || isOn(*p.Daemon, o.To)) &&
		(p.Log == nil || *p.Log == o.LogID || *p.Log == o.LogName)
}

// GetOperator implements api.StrictServerInterface.
func (s *Server) GetOperator(_ context.Context, r api.GetOperatorRequestObject) (api.GetOperatorResponseObject, error) {
	view := s.store.View()
	rev := view.Revision()
	o, ok := view.Operator(r.OperatorID)
	if !ok {
		return nil, &notFoundError{"task", r.OperatorID}
	}
	return api.GetOperator200JSONResponse{
		Body: operator(&o), Headers: api.GetOperator200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}

// CancelOperator implements api.StrictServerInterface.
func (s *Server) CancelOperator(
	ctx context.Context, r api.CancelOperatorRequestObject,
) (api.CancelOperatorResponseObject, error) {
	if err := s.store.CancelOperator(ctx, r.OperatorID); err != nil {
		return nil, err
	}
	return api.CancelOperator204Response{}, nil
}

// PauseOperators implements api.StrictServerInterface.
func (s *Server) PauseOperators(
	ctx context.Context, _ api.PauseOperatorsRequestObject,
) (api.PauseOperatorsResponseObject, error) {
	now, err := s.store.PauseOperators(ctx, true)
	if err != nil {
		return nil, err
	}
	return api.PauseOperators200JSONResponse{
		Body: settings(&now), Headers: api.PauseOperators200ResponseHeaders{ETag: s.etag(now.ModRevision)},
	}, nil
}

// ResumeOperators implements api.StrictServerInterface.
func (s *Server) ResumeOperators(
	ctx context.Context, _ api.ResumeOperatorsRequestObject,
) (api.ResumeOperatorsResponseObject, error) {
	now, err := s.store.PauseOperators(ctx, false)
	if err != nil {
		return nil, err
	}
	return api.ResumeOperators200JSONResponse{
		Body: settings(&now), Headers: api.ResumeOperators200ResponseHeaders{ETag: s.etag(now.ModRevision)},
	}, nil
}

// GetOperatorSettings implements api.StrictServerInterface.
func (s *Server) GetOperatorSettings(
	context.Context, api.GetOperatorSettingsRequestObject,
) (api.GetOperatorSettingsResponseObject, error) {
	now, rev := s.store.View().OperatorSettings()
	return api.GetOperatorSettings200JSONResponse{
		Body: settings(&now), Headers: api.GetOperatorSettings200ResponseHeaders{
			ETag:           s.etag(now.ModRevision),
			GravenRevision: s.generation().encode(rev),
		},
	}, nil
}

// SetOperatorLimits implements api.StrictServerInterface.
func (s *Server) SetOperatorLimits(
	ctx context.Context, r api.SetOperatorLimitsRequestObject,
) (api.SetOperatorLimitsResponseObject, error) {
	b := r.Body
	limits := store.OperatorLimits{
		GraceSeconds: b.GraceSeconds, TimeoutSeconds: b.TimeoutSeconds, PerDaemon: int(b.PerDaemon), Cluster: int(b.Cluster),
		MaxDownPercent: int(b.MaxDownPercent), ScrubEverySeconds: b.ScrubEverySeconds, MaxImbalancePercent: int(b.MaxImbalancePercent),
		MaxFillPercent: int(b.MaxFillPercent),
	}
	var now store.OperatorSettings
	err := ifMatch(s.generation(), r.Params.IfMatch, func(version *int64) (err error) {
		now, err = s.store.SetOperatorLimits(ctx, limits, version)
		return err
	})
	if err != nil {
		return nil, err
	}
	return api.SetOperatorLimits200JSONResponse{
		Body: settings(&now), Headers: api.SetOperatorLimits200ResponseHeaders{ETag: s.etag(now.ModRevision)},
	}, nil
}

func operator(o *store.Operator) openapi.OperatorStatus {
	from, fromDisk := taskDisk(o.DaemonID)
	to, toDisk := taskDisk(o.To)
	return openapi.OperatorStatus{
		OperatorID: o.OperatorID, Kind: openapi.OperatorPurpose(o.Kind), State: openapi.OperatorState(o.State),
		Reason: openapi.OperatorStatusReason(o.Reason), LogID: o.LogID, LogName: o.LogName, ReplicaID: o.ReplicaID,
		DaemonID: from, LearnerID: o.LearnerID, To: to, WaitsFor: o.WaitsFor, Error: o.Error, Attempts: o.Attempts,
		VolumeID: o.VolumeID, Volume: o.Volume, CopyID: o.CopyID, FromDisk: fromDisk, ToDisk: toDisk,
		CreatedAt: o.CreatedAt.UTC(), StartedAt: o.StartedAt.UTC(), EndedAt: o.EndedAt.UTC(),
	}
}

func settings(s *store.OperatorSettings) openapi.OperatorSettings {
	l := s.Limits
	return openapi.OperatorSettings{Paused: s.Paused, Limits: openapi.OperatorLimits{
		GraceSeconds: l.GraceSeconds, TimeoutSeconds: l.TimeoutSeconds, PerDaemon: int32(l.PerDaemon), Cluster: int32(l.Cluster),
		MaxDownPercent: int32(l.MaxDownPercent), ScrubEverySeconds: l.ScrubEverySeconds, MaxImbalancePercent: int32(l.MaxImbalancePercent),
		MaxFillPercent: int32(l.MaxFillPercent),
	}}
}

// countTasks adds the recorded ones to the removals.
func countTasks(view *store.View, n openapi.OperatorCounts) openapi.OperatorCounts {
	set, _ := view.OperatorSettings()
	n.Leader, n.Paused, n.Braked = view.Leader(), set.Paused, view.Brake() != ""
	for s, count := range view.CountOperators() {
		switch openapi.OperatorState(s.State) {
		case openapi.OperatorPlanned:
			n.Planned += count
		case openapi.OperatorRunning:
			n.Running += count
		case openapi.OperatorFailed:
			n.Failed += count
		}
	}
	return n
}

// taskAlarms returns an alarm for each reason why no new task starts.
func taskAlarms(view *store.View) []alarm {
	var out []alarm
	if brake := view.Brake(); brake != "" {
		out = append(out, newAlarm(openapi.AlarmOperatorsBraked, "no new task starts: "+brake))
	}
	if set, _ := view.OperatorSettings(); set.Paused {
		out = append(out, newAlarm(openapi.AlarmOperatorsPaused, "no new task starts: an operator has paused the scheduling of tasks; resume it with `graven operator resume`"))
	}
	return out
}
