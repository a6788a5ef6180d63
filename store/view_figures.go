package store

import "github.com/gravenio/graven/store/history"

// VolumeFigures is the part of a [Volume] by which lists are sorted.
type VolumeFigures struct {
	VolumeID, Name, Host              string
	State                             VolumeState
	SizeBytes, UsedBytes, StoredBytes int64
	Guest                             history.GuestRates
}

// VolumeFigures returns the figures of all volumes, sorted by name, and the revision. It costs a
// fraction of [View.VolumesAfter].
func (v *View) VolumeFigures() ([]VolumeFigures, int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	out := make([]VolumeFigures, 0, v.t.volumeNames.Len())
	v.t.volumeNames.Scan(func(name, id string) bool {
		row, l := v.t.volumes[id], v.t.logOfVolume(id)
		if l == nil {
			return true
		}
		f := VolumeFigures{
			VolumeID: id, Name: name, Host: v.t.servingHost(id, l), State: volumeState(row.rec, nil),
			SizeBytes: row.rec.SizeBytes, Guest: v.t.guestRates(row.rec.LogID),
		}
		if l.writer != nil {
			f.State = volumeState(row.rec, &l.writer.rec.Writer)
		}
		if row.report != nil {
			f.UsedBytes, f.StoredBytes = row.report.UsedBytes, row.report.StoredBytes
		}
		out = append(out, f)
		return true
	})
	return out, v.revision
}

// servingHost returns the host of a volume's gateway, also of a lost gateway, or "".
func (t *tables) servingHost(id string, l *logRow) string {
	if route := t.routes[id]; route != nil && route.DaemonID != "" {
		return t.hostOf(route.DaemonID)
	}
	if l.writer != nil && l.writer.rec.Name == gatewayName {
		return l.writer.rec.Host
	}
	if lost := t.lostGateway(id, t.volumes[id]); lost != nil {
		return lost.Host
	}
	return ""
}
