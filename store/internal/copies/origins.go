package copies

import "github.com/gravenio/graven/store/internal/schema"

// Dependent is a clone that needs the copies of another volume.
type Dependent struct {
	VolumeID, Name, LogID string
	Served                bool
}

// addDependents adds to each volume the clones that depend on it, directly or indirectly, sorted by
// name.
func (t *Table) addDependents(weak []WeakCopies) {
	if len(weak) == 0 {
		return
	}
	byID := make(map[string]*WeakCopies, len(weak))
	for i := range weak {
		byID[weak[i].VolumeID] = &weak[i]
	}
	t.VolumeNames.Ascend("", func(name, id string) bool {
		for _, origin := range t.OriginIDs(id) {
			if w, rec := byID[origin], t.Volumes[id].Rec; w != nil && rec.DeletingSince.IsZero() {
				w.Clones = append(w.Clones, Dependent{
					VolumeID: id, Name: name, LogID: rec.LogID, Served: t.IsServed(id),
				})
			}
		}
		return true
	})
}

// UnreadablePart returns a part of a volume that has complete copies, all of which are unavailable; otherwise nil.
func (t *Table) UnreadablePart(id string) *schema.CopySetRecord {
	if v := t.Volumes[id]; v != nil && v.Rec != nil && v.Rec.Stores[0].URL != schema.ClusterStore {
		return nil
	}
	for _, set := range t.SetsOf(id) {
		if set.Generation >= t.Generation && set.CompleteCopies() > 0 && t.account(set).Readable == 0 {
			return set
		}
	}
	return nil
}
