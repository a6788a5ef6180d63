package store

import (
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// LostGateway is the last gateway of a volume that should be served and is not.
type LostGateway struct {
	Host      string
	Since     time.Time // zero if it is not known
	Stopped   bool      // it was stopped while it had clients; otherwise its lease expired
	Connected bool      // it is still connected to the log
}

// unclosedGateway returns the host of the last gateway, if that gateway did not close the log.
func unclosedGateway(l *schema.LogRecord) *string {
	if w := l.Writer; w != nil && w.Name == gatewayName && !w.Recovering && l.ClosedEpoch != l.Epoch {
		return &w.Host
	}
	return l.LostGateway
}

// lostGateway returns nil while a gateway has the volume, and for a volume that is on no host.
func (t *tables) lostGateway(id string, v *volumeRow) *LostGateway {
	l, hosts := t.logs[v.rec.LogID], v.hosts.InGeneration(t.generation).Entries
	if l == nil || len(hosts) == 0 || v.hosts.Publication != nil || !v.rec.DeletingSince.IsZero() || l.writer != nil && l.writer.rec.Name == gatewayName {
		return nil
	}
	var lost LostGateway
	switch host := unclosedGateway(l.rec); {
	case host != nil:
		lost.Host, lost.Connected = *host, t.connectedGateway(l.rec) != nil
	case hosts[0].Kept && !hosts[0].Pinned:
		lost.Host, lost.Stopped = hosts[0].Host, true
	default:
		return nil
	}
	if lost.Since = t.outages.since[resource{schema.OutageGateway, id}]; lost.Since.IsZero() {
		lost.Since = l.lost.UTC()
	}
	return &lost
}

// deletionTime is how long a client may take to delete a volume without a job, before that is an alarm.
const deletionTime = time.Minute

func (t *tables) deletionStalls(id string) bool {
	row := t.volumes[id]
	if row == nil || row.rec == nil || row.rec.DeletingSince.IsZero() || time.Since(row.rec.DeletingSince) < deletionTime {
		return false
	}
	q := t.jobs.queues[id]
	return q == nil || q.Lock() == nil || t.jobs.claims[q.Lock().JobID] == ""
}

// StalledDeletion returns when the deletion of a volume began, if that was long ago and no job's owner
// works on it. Otherwise it returns zero.
func (v *View) StalledDeletion(volumeID string) time.Time {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if !v.t.deletionStalls(volumeID) {
		return time.Time{}
	}
	return v.t.volumes[volumeID].rec.DeletingSince
}

// VolumeSummary sums up all volumes.
type VolumeSummary struct {
	States               map[VolumeState]int
	SizeBytes, UsedBytes int64
	// Notable has, in no order, the volumes that are published, that have lost their gateway, whose last report names a
	// problem, that are idle while their object store lacks data, whose records may be outdated, or whose
	// deletion has stalled.
	Notable []Volume
}

// SumVolumes looks at all volumes.
func (v *View) SumVolumes() VolumeSummary {
	v.mu.RLock()
	defer v.mu.RUnlock()
	out := VolumeSummary{States: map[VolumeState]int{VolumeIdle: 0, VolumeServed: 0, VolumeDeleting: 0}}
	for id, row := range v.t.volumes {
		if row.rec == nil || v.t.logs[row.rec.LogID] == nil {
			continue
		}
		var writer *Writer
		if w := v.t.logs[row.rec.LogID].writer; w != nil {
			writer = &w.rec.Writer
		}
		out.States[volumeState(row.rec, writer)]++
		out.SizeBytes += row.rec.SizeBytes
		r := row.report
		if r != nil {
			out.UsedBytes += r.UsedBytes
		}
		if r != nil && (reportsFailure(r) || r.WritesFail || r.WaitsFor != "" || r.UnstoredBytes > 0 && writer == nil) || v.t.lostGateway(id, row) != nil ||
			v.t.reconciliation(row).due || len(v.t.differences(row)) > 0 || v.t.routes[id] != nil ||
			v.t.deletionStalls(id) {
			vol, _ := v.t.volume(id)
			out.Notable = append(out.Notable, vol)
		}
	}
	return out
}
