package server

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// volumeAlarms returns the alarms that follow from gateways and their reports, the most serious first.
func volumeAlarms(view *store.View, volumes []store.Volume) []alarm {
	slices.SortFunc(volumes, func(a, b store.Volume) int { return cmp.Compare(a.Name, b.Name) })
	var out []alarm
	for i := range volumes {
		v := &volumes[i]
		out = append(out, gatewayAlarm(v)...)
		out = append(out, publicationAlarms(v)...)
		out = append(out, restoreAlarms(v)...)
		if view.HasOldGateway(v.VolumeID) {
			a := volumeAlarm(openapi.AlarmGatewayOutdated, v, "its gateway is older than %s", release.Oldest)
			a.obstacle = a.Detail + ": restart that gateway first"
			out = append(out, a)
		}
		if since := view.StalledDeletion(v.VolumeID); !since.IsZero() {
			a := volumeAlarm(openapi.AlarmVolumeUndeleted, v, "its deletion has not ended, so it keeps its name and its space")
			a.since = since
			out = append(out, a)
		}
		if v.Report != nil {
			out = append(out, reportAlarms(v, view.StoreFailingSince(v.VolumeID))...)
		}
	}
	slices.SortStableFunc(out, func(a, b alarm) int { return cmp.Compare(rank(a.Severity), rank(b.Severity)) })
	return out
}

func volumeAlarm(kind openapi.AlarmKind, v *store.Volume, format string, args ...any) alarm {
	return logAlarm(kind, &v.Log, "", "volume "+v.Name+": "+fmt.Sprintf(format, args...))
}

// gatewayAlarm returns an alarm if the volume should have a gateway, and has none.
func gatewayAlarm(v *store.Volume) []alarm {
	var a alarm
	switch g, r := v.LostGateway, v.Report; {
	case g != nil:
		how := "has ended without being stopped, or can't reach the API"
		if g.Stopped {
			how = "was stopped while clients were connected"
		} else if g.Connected {
			how = "serves without a lease, or is frozen: renew its certificate or let it reach the API"
		}
		a = volumeAlarm(openapi.AlarmGatewayLost, v, "its gateway on host %s %s", g.Host, how)
		a.since, a.place, a.reason = g.Since, g.Host, "the gateway "+how
		a.host, a.sudden = []string{g.Host}, !g.Stopped && !g.Connected
	case r != nil && r.UnstoredBytes > 0 && v.Log.Writer == nil && v.Publication == nil && v.State != store.VolumeDeleting:
		a = volumeAlarm(openapi.AlarmVolumeUnstored, v, "it has no gateway, and %d bytes of its writes are only in its log; the next gateway stores them", r.UnstoredBytes)
		a.since, a.reason = r.At, r.StoreError
	default:
		return nil
	}
	return []alarm{a}
}

// reportAlarms returns the alarms about a volume's last report. Except for damage, that holds only while its gateway serves the volume.
func reportAlarms(v *store.Volume, storeFailing time.Time) (out []alarm) {
	r, place := v.Report, v.Stores[0].URL
	add := func(a alarm, since time.Time, place, reason string) {
		a.since, a.place, a.reason = since, place, reason
		out = append(out, a)
	}
	if r.Damage != "" {
		remedy := "repair in the store, or restore from its backup"
		if place == store.ClusterStore && damagetext.PreventsOpen(r.Damage) {
			remedy = "start the daemons that have its other copies, put the object back, or recover the volume"
		} else if place == store.ClusterStore {
			remedy = "start the daemons that have its other copies, or write the blocks again"
		}
		add(volumeAlarm(openapi.AlarmVolumeDamaged, v, "blocks can't be read; %s: %s", remedy, r.Damage), time.Time{}, "", r.Damage)
	}
	if v.State != store.VolumeServed {
		return out
	}
	switch {
	case r.WritesFail:
		const text = "writes fail%s, because its store is full, and its log can hold no more: %s"
		a := volumeAlarm(openapi.AlarmVolumeWritesFail, v, text, since(r.WaitingSince), r.StoreError)
		add(a, r.WaitingSince, place, r.StoreError)
	case r.WaitsFor != "":
		add(volumeAlarm(openapi.AlarmVolumeWritesWait, v, "writes wait%s for %s", since(r.WaitingSince), r.WaitsFor), r.WaitingSince, "", "the gateway waits for "+r.WaitsFor)
	}
	if r.StoreError != "" {
		add(volumeAlarm(openapi.AlarmVolumeStore, v, "its gateway's requests to the store fail; writes will slow down, and stop when the log is full%s: %s", since(r.UnstoredSince), r.StoreError),
			cmp.Or(storeFailing, r.At), place, r.StoreError)
	}
	return out
}

func publicationAlarms(v *store.Volume) (out []alarm) {
	if v.Publication == nil {
		return nil
	}
	if why := v.Publication.Problem; why != "" {
		a := volumeAlarm(openapi.AlarmPublicationDown, v, "it is published, and has no gateway: %s", why)
		a.reason, a.causes = why, []string{v.Publication.DaemonID}
		if unavailable, _ := logAlarms(&v.Log); len(unavailable) > 0 {
			a.causes = append(a.causes, unavailable[0].causes...)
		}
		out = append(out, a)
	}
	for _, name := range v.Clients.Active() {
		if v.Clients.Connections[name].Contested {
			a := volumeAlarm(openapi.AlarmClientContested, v, "connections of client %s keep displacing each other, and all of them can write", name)
			a.place = name
			out = append(out, a)
		}
	}
	for _, m := range v.Clients.Mappings {
		out = append(out, mappingAlarm(v, m)...)
	}
	return out
}

// mappingAlarm returns an alarm if an NVMe host waits, or would wait after the loss of one agent. A host that is off
// needs no path, and a host without multipath can use only one.
func mappingAlarm(v *store.Volume, m roster.Mapping) []alarm {
	var connected []string
	for _, p := range v.Clients.Paths[m.Client] {
		if p.State != "" {
			connected = append(connected, p.State)
		}
	}

	var a alarm
	switch {
	case m.Unconfirmed:
		a = volumeAlarm(openapi.AlarmMappingUnconfirmed, v, "NVMe host %s waits, because etcd was restored, and its "+
			"mapping may have ended since the backup", m.Client)
	case len(v.Clients.Paths[m.Client]) == 0:
		a = volumeAlarm(openapi.AlarmMappingPaths, v, "NVMe host %s has no path: no agent accepts NVMe hosts", m.Client)
	case len(connected) == 1 && connected[0] != roster.PathSingle:
		a = volumeAlarm(openapi.AlarmMappingPaths, v, "NVMe host %s is connected to only one agent", m.Client)
		if len(v.Clients.Paths[m.Client]) > 1 { // or else the other agents may have to restart to get their listeners
			a.obstacle = a.Detail + ": repeat `graven volume map`, and run its `nvme connect-all` on that host"
		}
	default:
		return nil
	}
	a.place = m.Client
	return []alarm{a}
}
