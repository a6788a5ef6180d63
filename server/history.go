package server

import (
	"context"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/store/history"
)

// GetHistory implements openapi.StrictServerInterface.
func (s *Server) GetHistory(_ context.Context, r openapi.GetHistoryRequestObject) (openapi.GetHistoryResponseObject, error) {
	view := s.store.View()
	logs, err := logsOf(view, &r.Params)
	if err != nil {
		return nil, err
	}
	points, step := view.History(logs, history.Steps)
	out := openapi.GetHistory200JSONResponse{StepSeconds: step.Seconds(), Points: make([]openapi.HistoryPoint, len(points))}
	for i, p := range points {
		out.Points[i] = openapi.HistoryPoint{At: p.At.UTC().Round(time.Millisecond), AppendsPerSecond: p.Appends, BytesPerSecond: p.Bytes, AppendSeconds: p.Latency.Seconds()}
		if p.HasLag {
			out.Points[i].StoreLagSeconds = new(p.Lag.Round(time.Second).Seconds())
		}
	}
	return out, nil
}

// logsOf returns the IDs of the logs whose history is wanted.
func logsOf(view *store.View, p *openapi.GetHistoryParams) ([]string, error) {
	switch {
	case p.Log != nil && p.Volume != nil:
		return nil, invalid("volume", "must be without log")
	case p.Daemon != nil && (p.Log != nil || p.Volume != nil):
		return nil, invalid("daemon", "must be without log and volume")
	case p.Log != nil:
		if l, ok := view.Log(*p.Log); ok {
			return []string{l.LogID}, nil
		}
		return nil, &notFoundError{"log", *p.Log}
	case p.Volume != nil:
		if v, ok := view.Volume(*p.Volume); ok {
			return []string{v.Log.LogID}, nil
		}
		return nil, &notFoundError{"volume", *p.Volume}
	case p.Daemon != nil:
		if _, ok := view.Daemon(*p.Daemon); !ok {
			return nil, &notFoundError{"daemon", *p.Daemon}
		}
	}
	return view.LogIDs(deref(p.Daemon)), nil
}

func activity(a *openapi.WriterActivity) history.Activity {
	if a == nil {
		return history.Activity{}
	}
	return history.Activity{
		Appends: uint64(a.Appends), Bytes: uint64(a.Bytes),
		Took: time.Duration(a.AppendSeconds * float64(time.Second)), During: time.Duration(a.Seconds * float64(time.Second)),
	}
}
