package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
)

// UnlistedVolumes returns the IDs of unregistered volumes for which daemons have reported copies,
// and the IDs of deleted volumes whose objects are kept for clones.
func (v *View) UnlistedVolumes() (unlisted, retired []string) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	ids := map[string]bool{}
	for on := range v.t.disks {
		for _, c := range v.t.unlisted(on) {
			if row := v.t.volumes[c.VolumeID]; (row == nil || row.rec == nil) && v.t.retired[c.VolumeID] == nil {
				ids[c.VolumeID] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids)), slices.Sorted(maps.Keys(v.t.retired))
}

// unlistedOf returns the reported copies of a volume that are not in its copy set.
func (v *View) unlistedOf(volumeID string) (found []schema.CopyRecord) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for diskID, on := range v.t.diskOwners {
		for _, c := range v.t.unlisted(on) {
			if c.VolumeID == volumeID {
				found = append(found, schema.CopyRecord{CopyID: c.CopyID, DaemonID: daemonOfDisk(on), DiskID: diskID})
			}
		}
	}
	slices.SortFunc(found, func(a, b schema.CopyRecord) int {
		return cmp.Or(cmp.Compare(a.DaemonID, b.DaemonID), cmp.Compare(a.CopyID, b.CopyID))
	})
	return found
}

// unlistedCopiesFor is copiesFor for a volume that the cluster does not know. An admin may read its
// copies, to adopt it.
func (s *Store) unlistedCopiesFor(ctx context.Context, id string, use *copyUse) (*copyChange, error) {
	if err := mayAdopt(ctx); err != nil {
		return nil, err
	}
	ident, err := s.requireIdentity()
	if err != nil {
		return nil, err
	}
	found := s.view.unlistedOf(id)
	if len(found) == 0 {
		return nil, fmt.Errorf("no daemon has reported a copy of volume %s: %w", id, ErrNotFound)
	}
	use.ident, use.volumeID = ident, id
	rec := &schema.CopySetRecord{MinCopies: 1}
	rec.Include(found)
	return &copyChange{record: rec}, nil
}

// CopyVolume returns the volume that lists a copy, for the copy's description, and the number of
// copies that must have each write. A volume that was deleted before its clones has only its names,
// origin and owners, and the state VolumeDeleting. The result is false for a copy that no volume
// lists, and for the destination of a move in progress.
func (v *View) CopyVolume(volumeID, copyID string) (vol Volume, minCopies int, ok bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	set := v.t.sets[volumeID]
	if !v.t.isListed(&StoredCopy{VolumeID: volumeID, CopyID: copyID}) {
		return vol, 0, false
	}
	if retired := v.t.retired[volumeID]; retired != nil {
		vol = Volume{VolumeID: volumeID, Name: retired.Name, State: VolumeDeleting, WantedCopies: set.Wanted(), ClonedFrom: v.t.clonedFrom(volumeID, retired.Origin)}
		vol.Log.Owner, vol.Log.Groups = set.Owner, set.Groups
		return vol, set.MinCopies, true
	}
	vol, ok = v.t.volumeWithoutCopies(volumeID)
	return vol, set.MinCopies, ok && vol.Stores[0].URL == ClusterStore
}
