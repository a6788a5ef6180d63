package store

import (
	"cmp"
	"maps"
	"time"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func (t *tables) setVolume(id string, rec *schema.VolumeRecord, mod int64) {
	v := t.volumeRow(id)
	t.forgetName(id)
	v.Rec, v.Mod = rec, mod
	t.VolumeNames.Set(rec.Name, id)
	t.Wake(id)
}

func (t *tables) setVolumeReport(id string, r *VolumeReport, now time.Time) {
	v := t.volumeRow(id)
	v.Report = r
	t.addLag(v, now)
	if reportsFailure(r) {
		t.troubledVolumes[id] = struct{}{}
	} else {
		delete(t.troubledVolumes, id)
	}
}

func reportsFailure(r *VolumeReport) bool { return r.StoreError != "" || r.Damage != "" }

func (t *tables) volumeRow(id string) *view.VolumeRow {
	v := t.Volumes[id]
	if v == nil {
		v = &view.VolumeRow{}
		t.Volumes[id] = v
	}
	return v
}

// forgetName frees the name of a volume, unless another volume has taken the name.
func (t *tables) forgetName(id string) {
	if v := t.Volumes[id]; v != nil && v.Rec != nil {
		if now, _ := t.VolumeNames.Get(v.Rec.Name); now == id {
			t.VolumeNames.Delete(v.Rec.Name)
		}
	}
}

func (t *tables) removeVolume(id string) {
	t.forgetName(id)
	delete(t.Volumes, id)
	delete(t.troubledVolumes, id)
	t.publications.NoteRoute(id)
	t.Wake(id)
	t.Wake(transferWaits(id))
}

// volume returns the volume's public form, and false if there is none, or its log is gone.
func (t *tables) volume(id string) (Volume, bool) {
	out, ok := t.volumeWithoutCopies(id)
	if ok {
		out.Copies, out.Parts, out.Origins = t.copies.VolumeCopies(id), t.copies.VolumeParts(id), t.origins(id)
		out.IndependentCopies = t.copies.IndependentCopies(id)
	}
	return out, ok
}

func (t *tables) volumeWithoutCopies(id string) (Volume, bool) {
	v := t.Volumes[id]
	if v == nil || v.Rec == nil {
		return Volume{}, false
	}
	l := t.Logs[v.Rec.LogID]
	if l == nil {
		return Volume{}, false
	}
	out := publicVolume(id, v.Rec, t.Log(v.Rec.LogID, l))
	out.PartlyPlain = t.partlyPlain(id)
	out.ModRevision, out.Snapshots = v.Mod, len(v.Snapshots)
	out.ClonedFrom, out.Clones = t.clonedFrom(id, v.Rec.Origin), v.CloneCount()
	if set := t.copies.FirstSet(id); set != nil {
		out.WantedCopies, out.MinCopies, out.NoLocality = set.Wanted(), set.MinCopies, set.NoLocality
	}
	out.Hosts = v.Hosts.InGeneration(t.Generation).Entries
	out.Publication, out.Clients = t.publications.PublicationOf(id), t.publications.ClientsOf(id)
	out.BlockSize = cmp.Or(v.BlockSize, VolumeBlock)
	out.LostGateway = t.lostGateway(id, v)
	out.Protection = t.protection.Of(id, time.Now())
	out.Host, out.Guest, out.Limits = t.servingHost(id, l), t.guestRates(v.Rec.LogID), v.Limits
	out.Adopting = v.Rec.Adopted && v.Report == nil
	out.Unreconciled, out.Differences = t.Reconciliation(v).Due, t.restores.Differences(v)
	out.Import = v.UnfinishedImport()
	if v.Report != nil {
		r := *v.Report
		out.Report = &r
	}
	return out, true
}

// Volume returns the volume of this ID or name, and false if there is none.
func (v *View) Volume(idOrName string) (Volume, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	if !refuse.IsUUID(idOrName) {
		idOrName, _ = v.t.VolumeNames.Get(idOrName)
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
	v.core.RLock()
	defer v.core.RUnlock()
	out := make([]Volume, 0, min(n, v.t.VolumeNames.Len()))
	v.t.VolumeNames.Ascend(last, func(name, id string) bool {
		if name == last || !wanted(id, name) {
			return true
		}
		if vol, ok := v.t.volume(id); ok {
			out = append(out, vol)
		}
		return len(out) < n
	})
	return out, v.core.At
}

// TroubledVolumes returns the volumes whose last report names an error.
func (v *View) TroubledVolumes() []Volume {
	v.core.RLock()
	defer v.core.RUnlock()
	var out []Volume
	for id := range maps.Keys(v.t.troubledVolumes) {
		if vol, ok := v.t.volume(id); ok {
			out = append(out, vol)
		}
	}
	return out
}
