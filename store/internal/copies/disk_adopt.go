package copies

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// UnlistedVolumes returns the IDs of unregistered volumes for which daemons have reported copies,
// and the IDs of deleted volumes whose objects are kept for clones.
func (v *View) UnlistedVolumes() (unlisted, retired []string) {
	v.RLock()
	defer v.RUnlock()
	ids := map[string]bool{}
	for on := range v.t.Disks {
		for _, c := range v.t.unlisted(on) {
			if row := v.t.Volumes[c.VolumeID]; (row == nil || row.Rec == nil) && v.t.Retired[c.VolumeID] == nil {
				ids[c.VolumeID] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids)), slices.Sorted(maps.Keys(v.t.Retired))
}

// UnlistedOf returns the reported copies of a volume that are not in its copy set.
func (v *View) UnlistedOf(volumeID string) (found []schema.CopyRecord) {
	v.RLock()
	defer v.RUnlock()
	for diskID, on := range v.t.diskOwners {
		for _, c := range v.t.unlisted(on) {
			if c.VolumeID == volumeID {
				found = append(found, schema.CopyRecord{CopyID: c.CopyID, DaemonID: DaemonOfDisk(on), DiskID: diskID})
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
func (s *Service) unlistedCopiesFor(ctx context.Context, id string, use *copyUse) (*copyChange, error) {
	if err := refuse.MayAdopt(ctx); err != nil {
		return nil, err
	}
	ident, err := s.Rollback.Require()
	if err != nil {
		return nil, err
	}
	found := s.view.UnlistedOf(id)
	if len(found) == 0 {
		return nil, fmt.Errorf("no daemon has reported a copy of volume %s: %w", id, refuse.ErrNotFound)
	}
	use.ident, use.volumeID = ident, id
	rec := &schema.CopySetRecord{MinCopies: 1}
	rec.Include(found)
	return &copyChange{record: rec}, nil
}
