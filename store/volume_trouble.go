package store

import (
	"time"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// LostGateway is the last gateway of a volume that should be served and is not.
type LostGateway struct {
	Host      string
	Since     time.Time // zero if it is not known
	Stopped   bool      // it was stopped while it had clients; otherwise its lease expired
	Connected bool      // it is still connected to the log
}

// lostGateway returns nil while a gateway has the volume, and for a volume that is on no host.
func (t *tables) lostGateway(id string, v *view.VolumeRow) *LostGateway {
	l, hosts := t.Logs[v.Rec.LogID], v.Hosts.InGeneration(t.Generation).Entries
	if l == nil || len(hosts) == 0 || v.Hosts.Publication != nil || !v.Rec.DeletingSince.IsZero() ||
		l.Writer != nil && l.Writer.Rec.Name == view.GatewayName {
		return nil
	}
	var lost LostGateway
	switch host := view.UnclosedGateway(l.Rec); {
	case host != nil:
		lost.Host, lost.Connected = *host, t.ConnectedGateway(l.Rec) != nil
	case hosts[0].Kept && !hosts[0].Pinned:
		lost.Host, lost.Stopped = hosts[0].Host, true
	default:
		return nil
	}
	if lost.Since = t.outages.since[resource{schema.OutageGateway, id}]; lost.Since.IsZero() {
		lost.Since = l.Lost.UTC()
	}
	return &lost
}

// deletionTime is how long a client may take to delete a volume without a job, before that is an alarm.
const deletionTime = time.Minute

func (t *tables) deletionStalls(id string) bool {
	row := t.Volumes[id]
	if row == nil || row.Rec == nil || row.Rec.DeletingSince.IsZero() ||
		time.Since(row.Rec.DeletingSince) < deletionTime {
		return false
	}
	return !t.jobs.HasLockOwner(id)
}

// StalledDeletion returns when the deletion of a volume began, if that was long ago and no job's owner
// works on it. Otherwise it returns zero.
func (v *View) StalledDeletion(volumeID string) time.Time {
	v.core.RLock()
	defer v.core.RUnlock()
	if !v.t.deletionStalls(volumeID) {
		return time.Time{}
	}
	return v.t.Volumes[volumeID].Rec.DeletingSince
}

// VolumeSummary sums up all volumes.
type VolumeSummary struct {
	States               map[VolumeState]int
	SizeBytes, UsedBytes int64
	// Notable has, in no order, the volumes that are published, that have lost their gateway, whose last report names a
	// problem, that are idle while their object store lacks data, whose records may be outdated, whose
	// deletion has stalled, or whose gateway is too old.
	Notable []Volume
}

// SumVolumes looks at all volumes.
func (v *View) SumVolumes() VolumeSummary {
	v.core.RLock()
	defer v.core.RUnlock()
	out := VolumeSummary{States: map[VolumeState]int{VolumeIdle: 0, VolumeServed: 0, VolumeDeleting: 0}}
	for id, row := range v.t.Volumes {
		if row.Rec == nil || v.t.Logs[row.Rec.LogID] == nil {
			continue
		}
		var writer *Writer
		if w := v.t.Logs[row.Rec.LogID].Writer; w != nil {
			writer = &w.Rec.Writer
		}
		out.States[volumeState(row.Rec, writer)]++
		out.SizeBytes += row.Rec.SizeBytes
		r := row.Report
		if r != nil {
			out.UsedBytes += r.UsedBytes
		}
		if r != nil && (reportsFailure(r) || r.WritesFail || r.WaitsFor != "" || r.UnstoredBytes > 0 && writer == nil) || v.t.lostGateway(id, row) != nil ||
			v.t.Reconciliation(row).Due || len(v.t.restores.Differences(row)) > 0 ||
			v.t.publications.RouteTo(id) != nil ||
			v.t.deletionStalls(id) || v.t.hasOldGateway(id) {
			vol, _ := v.t.volume(id)
			out.Notable = append(out.Notable, vol)
		}
	}
	return out
}
