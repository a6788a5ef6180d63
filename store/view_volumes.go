package store

import (
	"cmp"
	"maps"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// volumeRow holds what etcd has about a volume. Either record may be missing for a moment.
type volumeRow struct {
	rec       *schema.VolumeRecord
	mod       int64
	blockSize int // 0 without a record
	limits    VolumeLimits
	report    *VolumeReport
	snapshots []Snapshot
	deleting  []string // IDs of the snapshots that its writer is about to delete
	hosts     *schema.HostsRecord
	tasks     map[string]*snapshotTaskRow    // by ID
	clones    map[string]*schema.CloneRecord // by ID

	created    int64 // the revision
	reconciled *schema.ReconciledRecord
}

func (t *tables) setVolume(id string, rec *schema.VolumeRecord, mod int64) {
	v := t.volumeRow(id)
	t.forgetName(id)
	v.rec, v.mod = rec, mod
	t.volumeNames.Set(rec.Name, id)
	t.snapshotsChanged(id)
}

func (t *tables) setVolumeReport(id string, r *VolumeReport, now time.Time) {
	v := t.volumeRow(id)
	v.report = r
	t.addLag(v, now)
	if reportsFailure(r) {
		t.troubledVolumes[id] = struct{}{}
	} else {
		delete(t.troubledVolumes, id)
	}
}

func reportsFailure(r *VolumeReport) bool { return r.StoreError != "" || r.Damage != "" }

func (t *tables) volumeRow(id string) *volumeRow {
	v := t.volumes[id]
	if v == nil {
		v = &volumeRow{}
		t.volumes[id] = v
	}
	return v
}

// forgetName frees the name of a volume, unless another volume has taken the name.
func (t *tables) forgetName(id string) {
	if v := t.volumes[id]; v != nil && v.rec != nil {
		if now, _ := t.volumeNames.Get(v.rec.Name); now == id {
			t.volumeNames.Delete(v.rec.Name)
		}
	}
}

func (t *tables) removeVolume(id string) {
	t.forgetName(id)
	delete(t.volumes, id)
	delete(t.troubledVolumes, id)
	t.noteRoute(id)
	t.snapshotsChanged(id)
	t.snapshotsChanged(transferWaits(id))
}

// volume returns the volume's public form, and false if there is none, or its log is gone.
func (t *tables) volume(id string) (Volume, bool) {
	out, ok := t.volumeWithoutCopies(id)
	if ok {
		out.Copies, out.Parts, out.Origins = t.volumeCopies(id), t.volumeParts(id), t.origins(id)
		out.IndependentCopies = t.independentCopies(id)
	}
	return out, ok
}

func (t *tables) volumeWithoutCopies(id string) (Volume, bool) {
	v := t.volumes[id]
	if v == nil || v.rec == nil {
		return Volume{}, false
	}
	l := t.logs[v.rec.LogID]
	if l == nil {
		return Volume{}, false
	}
	out := publicVolume(id, v.rec, t.log(v.rec.LogID, l))
	out.ModRevision, out.Snapshots = v.mod, len(v.snapshots)
	out.ClonedFrom, out.Clones = t.clonedFrom(id, v.rec.Origin), v.cloneCount()
	if set := t.sets[id]; set != nil {
		out.WantedCopies, out.NoLocality = set.Wanted(), set.NoLocality
	}
	out.Hosts = v.hosts.InGeneration(t.generation).Entries
	out.Publication, out.Clients = t.publicationOf(id), t.clientsOf(id)
	out.BlockSize = cmp.Or(v.blockSize, VolumeBlock)
	out.LostGateway = t.lostGateway(id, v)
	out.Host, out.Guest, out.Limits = t.servingHost(id, l), t.guestRates(v.rec.LogID), v.limits
	out.Adopting = v.rec.Adopted && v.report == nil
	out.Unreconciled, out.Differences = t.reconciliation(v).due, t.differences(v)
	out.Import = v.unfinishedImport()
	if v.report != nil {
		r := *v.report
		out.Report = &r
	}
	return out, true
}

// volumeNameOf returns the name of the volume that a log belongs to, or "".
func (t *tables) volumeNameOf(logID, logName string) string {
	if v := t.volumes[volumeOfLogName(logName)]; v != nil && v.rec != nil && v.rec.LogID == logID {
		return v.rec.Name
	}
	return ""
}

// Volume returns the volume of this ID or name, and false if there is none.
func (v *View) Volume(idOrName string) (Volume, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if !isUUID(idOrName) {
		idOrName, _ = v.t.volumeNames.Get(idOrName)
	}
	return v.t.volume(idOrName)
}

// VolumesAfter returns up to n volumes after the one with this name ("" for the first page), sorted
// by name, and the revision.
func (v *View) VolumesAfter(last string, n int) ([]Volume, int64) {
	return v.VolumesWhere(last, n, func(_, _ string) bool { return true })
}

// VolumesWhere is VolumesAfter with a filter on ID and name. wanted must not use the view.
func (v *View) VolumesWhere(last string, n int, wanted func(id, name string) bool) ([]Volume, int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	out := make([]Volume, 0, min(n, v.t.volumeNames.Len()))
	v.t.volumeNames.Ascend(last, func(name, id string) bool {
		if name == last || !wanted(id, name) {
			return true
		}
		if vol, ok := v.t.volume(id); ok {
			out = append(out, vol)
		}
		return len(out) < n
	})
	return out, v.revision
}

// TroubledVolumes returns the volumes whose last report names an error.
func (v *View) TroubledVolumes() []Volume {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var out []Volume
	for id := range maps.Keys(v.t.troubledVolumes) {
		if vol, ok := v.t.volume(id); ok {
			out = append(out, vol)
		}
	}
	return out
}

// volumeNameOf returns the name of the volume that a log belongs to, or "".
func (v *View) volumeNameOf(logID, logName string) string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.volumeNameOf(logID, logName)
}
