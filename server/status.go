package server

import (
	"context"
	"slices"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// GetHealth implements openapi.StrictServerInterface.
func (s *Server) GetHealth(context.Context, openapi.GetHealthRequestObject) (openapi.GetHealthResponseObject, error) {
	return openapi.GetHealth200TextResponse("ok\n"), nil
}

// GetReady implements openapi.StrictServerInterface.
func (s *Server) GetReady(context.Context, openapi.GetReadyRequestObject) (openapi.GetReadyResponseObject, error) {
	if err := s.store.Ready(); err != nil {
		return nil, err
	}
	if err := s.store.Warning(); err != nil {
		return openapi.GetReady200TextResponse("ready, except for writes: " + strings.ReplaceAll(err.Error(), "store: ", "") + "\n"), nil
	}
	return openapi.GetReady200TextResponse("ready\n"), nil
}

// GetStatus implements openapi.StrictServerInterface.
func (s *Server) GetStatus(context.Context, openapi.GetStatusRequestObject) (openapi.GetStatusResponseObject, error) {
	view := s.store.View()
	all := s.snapshots.of(view)
	ready := s.store.Ready()
	body := openapi.Status{
		ClusterID: s.store.ClusterID(), Version: s.o.Version, OlderServers: view.OlderServers(), Ready: ready == nil,
		View: openapi.ViewStatus{Revision: all.generation.encode(all.revision), LagSeconds: lagSeconds(view.Lag())},
		Daemons: openapi.DaemonCounts{
			Up: all.daemons[store.DaemonUp], Down: all.daemons[store.DaemonDown], Draining: all.daemons[store.DaemonDraining],
		},
		Logs: openapi.LogCounts{
			Closed: all.logs[store.LogClosed], Open: all.logs[store.LogOpen], Degraded: all.logs[store.LogDegraded],
			Recovering: all.logs[store.LogRecovering], Unavailable: all.logs[store.LogUnavailable],
		},
		Bytes: all.bytes, Operators: countOperators(view, all.removals),
	}
	own := append(serverAlarms(ready, s.store.Health()), s.certificateAlarm()...)
	unavailable, weak := copyAlarms(view)
	operators := slices.Concat(unavailable, volumeAlarms(view), weak, operatorAlarms(view))
	body.AlarmCount = len(own) + len(all.alarms) + len(operators)
	found := append(append(own, all.alarms[:min(len(all.alarms), maxAlarms)]...), operators...)
	body.Alarms = found[:min(len(found), maxAlarms)]
	return openapi.GetStatus200JSONResponse{
		Body:    body,
		Headers: openapi.GetStatus200ResponseHeaders{GravenRevision: body.View.Revision},
	}, nil
}

// maxAlarms is the maximum number of alarms in a status; alarm_count counts all of them.
const maxAlarms = 256

// serverAlarms returns the alarms about the server's readiness and about etcd.
func serverAlarms(ready error, h store.EtcdHealth) []openapi.Alarm {
	out := []openapi.Alarm{}
	if ready != nil {
		out = append(out, openapi.Alarm{
			Kind: openapi.AlarmNotReady, Detail: strings.TrimPrefix(ready.Error(), "store: "),
		})
	}
	return append(out, etcdAlarms(h)...)
}
