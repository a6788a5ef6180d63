package server

import (
	"cmp"
	"maps"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// The limits of the versions in a status.
const (
	maxAgentVersions = 16
	maxVersionHosts  = 100
)

// agentVersions groups the hosts by the versions of their agents.
func agentVersions(daemons []*store.Daemon) (out []openapi.VersionCount) {
	hosts := map[string]map[string]bool{}
	for _, d := range daemons {
		if hosts[d.Version] == nil {
			hosts[d.Version] = map[string]bool{}
		}
		hosts[d.Version][hostLabel(d)] = true
	}
	for version, set := range hosts {
		names := slices.Sorted(maps.Keys(set))
		out = append(out, openapi.VersionCount{Version: version, Hosts: names[:min(len(names), maxVersionHosts)], Count: len(names)})
	}
	slices.SortFunc(out, func(a, b openapi.VersionCount) int { return cmp.Or(b.Count-a.Count, cmp.Compare(a.Version, b.Version)) })
	return out[:min(len(out), maxAgentVersions)]
}

// lessRedundant has the alarms with which the loss of another host can stop a log, a volume or the
// control plane; read-only.
var lessRedundant = []openapi.AlarmKind{
	openapi.AlarmNotReady, openapi.AlarmEtcdMemberDown, openapi.AlarmDaemonDown, openapi.AlarmDaemonUnreachable,
	openapi.AlarmLogUnavailable, openapi.AlarmLogDegraded, openapi.AlarmReplicaMissing, openapi.AlarmReplicaSuspect,
	openapi.AlarmVolumeUnavailable, openapi.AlarmVolumeCopies,
}

// firstLessRedundant returns the first of these alarms, or nil.
func firstLessRedundant(found []alarm) *alarm {
	for i := range found {
		if slices.Contains(lessRedundant, found[i].Kind) {
			return &found[i]
		}
	}
	return nil
}

// maintenanceOf says whether a host may go down. etcd may be nil. neededHost is that of [store.Redundancy].
func maintenanceOf(found []alarm, etcd *openapi.EtcdStatus, neededHost string) *openapi.Maintenance {
	if a := firstLessRedundant(found); a != nil {
		return &openapi.Maintenance{Reason: a.Detail}
	}
	if etcd == nil || etcd.Tolerates == 0 {
		return &openapi.Maintenance{Reason: "the control plane stops while a member of etcd is down"}
	}
	why := neededHost
	for i := range found {
		why = cmp.Or(why, found[i].obstacle)
	}
	return &openapi.Maintenance{Safe: why == "", Reason: why}
}
