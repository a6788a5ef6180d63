package server

import (
	"context"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/store/history"
)

// GetHistory implements api.StrictServerInterface.
func (s *Server) GetHistory(_ context.Context, r api.GetHistoryRequestObject) (api.GetHistoryResponseObject, error) {
	points, step, err := historyOf(s.store.View(), &r.Params)
	if err != nil {
		return nil, err
	}
	out := api.GetHistory200JSONResponse{StepSeconds: step.Seconds(), Points: make([]openapi.HistoryPoint, len(points))}
	for i, p := range points {
		out.Points[i] = openapi.HistoryPoint{At: p.At.UTC().Round(time.Millisecond), AppendsPerSecond: p.Appends, BytesPerSecond: p.Bytes, AppendSeconds: p.Latency.Seconds()}
		out.Points[i].Guest, out.Points[i].VolumeUsedBytes = guestRates(p.Guest), p.Used
		if p.HasSpace {
			out.Points[i].Space = &openapi.HistorySpace{
				SizeBytes: p.Space.DisksSize, UsedBytes: p.Space.DisksUsed,
				StoredBytes: p.Space.VolumesStored, PromisedBytes: p.Space.VolumesSize,
			}
		}
		if p.HasLag {
			out.Points[i].StoreLagSeconds = new(p.Lag.Round(time.Second).Seconds())
		}
	}
	return out, nil
}

func historyOf(view *store.View, p *openapi.GetHistoryParams) ([]history.Point, time.Duration, error) {
	if *p == (openapi.GetHistoryParams{}) {
		points, step := view.ClusterHistory(history.Steps)
		return points, step, nil
	}
	logs, err := logsOf(view, p)
	points, step := view.History(logs, history.Steps)
	return points, step, err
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
		Took: fromSeconds(a.AppendSeconds), During: fromSeconds(a.Seconds),
	}
}

func fromSeconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func guestActivity(a *openapi.GuestActivity) history.GuestActivity {
	if a == nil {
		return history.GuestActivity{}
	}
	return history.GuestActivity{
		Reads: a.Reads, Writes: a.Writes, ReadBytes: a.ReadBytes, WrittenBytes: a.WrittenBytes,
		ReadTime: fromSeconds(a.ReadSeconds), WriteTime: fromSeconds(a.WriteSeconds),
		Throttled: fromSeconds(a.ThrottledSeconds), During: fromSeconds(a.Seconds),
	}
}

func guestRates(r history.GuestRates) *openapi.GuestRates {
	if r == (history.GuestRates{}) {
		return nil
	}
	return &openapi.GuestRates{
		ReadsPerSecond: r.Reads, ReadBytesPerSecond: r.ReadBytes, ReadSeconds: r.ReadLatency.Seconds(),
		WritesPerSecond: r.Writes, WrittenBytesPerSecond: r.WrittenBytes, WriteSeconds: r.WriteLatency.Seconds(),
		ThrottledRatio: r.Throttled,
	}
}
