package store

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
)

// OriginCopies is a volume from which a clone descends, directly or indirectly, with its copies on
// store disks. The clone also reads these copies.
type OriginCopies struct {
	VolumeID, Name string
	Deleted        bool
	Copies         []VolumeCopy
}

// originIDs returns the IDs of a volume's origins, the nearest first.
func (t *tables) originIDs(id string) (ids []string) {
	for o := t.originOf(id); o != nil && !slices.Contains(ids, o.VolumeID); o = t.originOf(o.VolumeID) {
		ids = append(ids, o.VolumeID)
	}
	return ids
}

// origins returns the origins of a volume that have copies.
func (t *tables) origins(id string) (all []OriginCopies) {
	for _, origin := range t.originIDs(id) {
		o := OriginCopies{VolumeID: origin, Name: t.volumeName(origin, ""), Copies: t.volumeCopies(origin)}
		if retired := t.retired[origin]; retired != nil {
			o.Name, o.Deleted = retired.Name, true
		}
		if len(o.Copies) > 0 {
			all = append(all, o)
		}
	}
	return all
}

// Dependent is a clone that needs the copies of another volume.
type Dependent struct {
	VolumeID, Name, LogID string
	Served                bool
}

// addDependents adds to each volume the clones that depend on it, directly or indirectly, sorted by
// name.
func (t *tables) addDependents(weak []WeakCopies) {
	if len(weak) == 0 {
		return
	}
	byID := make(map[string]*WeakCopies, len(weak))
	for i := range weak {
		byID[weak[i].VolumeID] = &weak[i]
	}
	t.volumeNames.Ascend("", func(name, id string) bool {
		for _, origin := range t.originIDs(id) {
			if w, rec := byID[origin], t.volumes[id].rec; w != nil && rec.DeletingSince.IsZero() {
				w.Clones = append(w.Clones, Dependent{VolumeID: id, Name: name, LogID: rec.LogID, Served: t.isServed(id)})
			}
		}
		return true
	})
}

func (t *tables) isServed(id string) bool {
	w := t.volumeWriter(id)
	return w != nil && !w.Recovering
}

// unreadablePart returns a part of a volume that has complete copies, all of which are unavailable; otherwise nil.
func (t *tables) unreadablePart(id string) *schema.CopySetRecord {
	if v := t.volumes[id]; v != nil && v.rec != nil && v.rec.Stores[0].URL != ClusterStore {
		return nil
	}
	for _, set := range t.setsOf(id) {
		if set.Generation >= t.generation && set.CompleteCopies() > 0 && t.account(set).Readable == 0 {
			return set
		}
	}
	return nil
}

// storeFailure returns why a volume can't use its store, or "". A gateway notices only the failures
// of its own requests, so unavailable copies also count: while the volume is served, and, if an
// outage has already started, until the copies are available again.
func (t *tables) storeFailure(id string, already bool) string {
	if already || t.isServed(id) {
		if t.unreadablePart(id) != nil {
			return "no complete copy can be read"
		}
		for _, origin := range t.originIDs(id) {
			if t.unreadablePart(origin) != nil {
				return fmt.Sprintf("no complete copy of its origin, %s, can be read", t.titleOfVolume(origin))
			}
		}
	}
	if report := t.volumes[id].report; report != nil {
		return report.StoreError
	}
	return ""
}
