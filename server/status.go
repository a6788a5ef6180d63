package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// GetHealth implements api.StrictServerInterface.
func (s *Server) GetHealth(context.Context, api.GetHealthRequestObject) (api.GetHealthResponseObject, error) {
	return api.GetHealth200TextResponse("ok\n"), nil
}

// GetReady implements api.StrictServerInterface.
func (s *Server) GetReady(context.Context, api.GetReadyRequestObject) (api.GetReadyResponseObject, error) {
	if err := s.store.Ready(); err != nil {
		return nil, err
	}
	if err := s.store.Warning(); err != nil {
		return api.GetReady200TextResponse("ready, except for writes: " + unprefixed(err) + "\n"), nil
	}
	return api.GetReady200TextResponse("ready\n"), nil
}

// GetStatus implements api.StrictServerInterface.
func (s *Server) GetStatus(ctx context.Context, _ api.GetStatusRequestObject) (api.GetStatusResponseObject, error) {
	members := s.store.ConfirmedEtcdMembers(ctx) // an operator stops the next host if the status allows it
	view, now := s.store.View(), time.Now()
	all := s.survey(now)
	body := openapi.Status{
		ClusterID: s.store.ClusterID(), Version: s.o.Version, Ready: all.ready,
		Caller: callerOf(identity.From(ctx)), Managed: all.managed,
		View: openapi.ViewStatus{Revision: all.generation.encode(all.revision), LagSeconds: lagSeconds(view.Lag())},
		Daemons: openapi.DaemonCounts{
			Up: all.daemons[store.DaemonUp], Down: all.daemons[store.DaemonDown], Draining: all.daemons[store.DaemonDraining],
		},
		Logs: openapi.LogCounts{
			Closed: all.logs[store.LogClosed], Open: all.logs[store.LogOpen], Degraded: all.logs[store.LogDegraded],
			Recovering: all.logs[store.LogRecovering], Unavailable: all.logs[store.LogUnavailable],
		},
		Bytes: all.bytes, Operators: countTasks(view, all.removals),
		Hosts: &all.hosts, Volumes: all.countVolumes(),
		Alarms: make([]openapi.Alarm, min(len(all.found), maxAlarms)), AlarmCount: len(all.found),
	}
	body.Etcd, body.Versions = etcdStatus(members, all.ready), agentVersions(all.members)
	body.Maintenance = maintenanceOf(slices.Concat(all.found, memberAlarms(members)), body.Etcd, all.neededHost)
	body.ClusterCreatedAt = s.store.ClusterCreatedAt()
	body.InMaintenance = maintained(all.members)
	disks := view.CountDisks()
	body.StoreBytes = &openapi.StoreByteCounts{Size: disks.SizeBytes, Free: disks.FreeBytes}
	for i := range body.Alarms {
		body.Alarms[i] = all.found[i].Alarm
	}
	incidents := all.incidents(now)
	body.Incidents, body.IncidentCount = incidents[:min(len(incidents), maxIncidents)], len(incidents)
	body.Summary = summaryOf(&body)
	return api.GetStatus200JSONResponse{
		Body:    body,
		Headers: api.GetStatus200ResponseHeaders{GravenRevision: body.View.Revision},
	}, nil
}

// callerOf tells a client its name and its rights.
func callerOf(p identity.Principal) *openapi.Caller {
	if p.Via == identity.ViaNothing {
		return &openapi.Caller{Roles: []string{string(identity.RoleAdmin)}}
	}
	c := &openapi.Caller{Name: p.Name, Groups: p.Groups, Roles: []string{}}
	for _, role := range p.Roles {
		c.Roles = append(c.Roles, string(role))
	}
	return c
}

// The limits of a status; alarm_count and incident_count count all.
const (
	maxAlarms    = 256
	maxIncidents = 32
)

// survey is the cluster at one moment, with all alarms.
type survey struct {
	snapshot
	ready   bool
	managed bool // by `graven cluster`
	volumes store.VolumeSummary
	found   []alarm
	// neededHost is that of [store.Redundancy].
	neededHost string
}

func (s *Server) survey(now time.Time) *survey {
	view, ready := s.store.View(), s.store.Ready()
	all := &survey{snapshot: s.snapshots.of(view), ready: ready == nil, volumes: view.SumVolumes()}
	all.managed = s.managers.exist()
	safety := view.Redundancy()
	unavailable, weak := copyAlarms(safety.Weak)
	var flapping []alarm
	for _, d := range all.returned {
		flapping = append(flapping, flappingAlarm(d, now)...)
	}
	all.found = slices.Concat(serverAlarms(ready, s.store.Health()), s.certificates.alarms(), all.alarms,
		unavailable, volumeAlarms(view, all.volumes.Notable), unknownWriterAlarms(view), weak, placementAlarms(&safety), flapping,
		memberAlarms(s.store.EtcdMembers()), s.managers.alarms(all.members), taskAlarms(view),
		protectionAlarms(view))
	all.found = slices.Concat(all.found, s.masterKeys.alarms(), destinationAlarms(s.notifier.Failing()))
	if all.neededHost = safety.NeededHost; firstLessRedundant(all.found) == nil { // else each restart of a host would raise it
		all.found = append(all.found, spareRoomAlarm(s.hostLoss.get(view.HostLoss))...)
	}
	for i := range all.found {
		if a := &all.found[i]; a.Kind == openapi.AlarmLogUnavailable {
			a.since = view.UnavailableSince(a.LogID)
		}
	}
	return all
}

func (s *survey) incidents(now time.Time) []openapi.Incident {
	if s.daemons[store.DaemonDown] == 0 {
		return incidentsOf(s.found, nil, s.managed, now)
	}
	return incidentsOf(s.found, s.members, s.managed, now)
}

func (s *survey) countVolumes() *openapi.VolumeCounts {
	troubled := map[string]bool{}
	for i := range s.found {
		if a := &s.found[i]; a.Volume != "" {
			troubled[a.VolumeID] = true
		}
	}
	v := &s.volumes
	counts := &openapi.VolumeCounts{
		Served: v.States[store.VolumeServed], Idle: v.States[store.VolumeIdle], Deleting: v.States[store.VolumeDeleting],
		Troubled: len(troubled), SizeBytes: v.SizeBytes, UsedBytes: v.UsedBytes,
	}
	for i := range v.Notable {
		if one := &v.Notable[i]; one.Publication != nil {
			counts.Published++
			counts.ConnectedClients += countClients(one.Clients)["connected"]
		}
	}
	return counts
}

// summaryOf returns the state of a cluster in one sentence.
func summaryOf(s *openapi.Status) string {
	if len(s.Incidents) > 0 && s.Incidents[0].Severity != openapi.SeverityInfo {
		return s.Incidents[0].Text
	}
	if s.Hosts.Total == 0 {
		return "No daemon has registered yet"
	}
	text := "All is well: " + counting(s.Hosts.Total, "%d host is up", "%d hosts are up")
	if n := s.Volumes.Served + s.Volumes.Idle; n > 0 {
		text += ", " + share(s.Volumes.Served, n, "volume") + " served"
	}
	return text
}

// serverAlarms returns the alarms about the server's readiness and about etcd.
func serverAlarms(ready error, h store.EtcdHealth) []alarm {
	var out []alarm
	if ready != nil {
		a := newAlarm(openapi.AlarmNotReady, unprefixed(ready))
		a.reason, a.isOwnCause = a.Detail, errors.Is(ready, store.ErrOldPrograms)
		out = append(out, a)
	}
	return append(out, etcdAlarms(h)...)
}
