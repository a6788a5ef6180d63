package adoption

import (
	"cmp"
	"context"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Survey returns what a store has of one volume.
func Survey(ctx context.Context, store objects.Store, volumeID string) (*Volume, error) {
	all := holdings{}
	if _, err := all.list(ctx, store, volumeID+"/"); err != nil {
		return nil, err
	}
	id, _ := format.ParseID(volumeID)
	v := all.of(id).survey(ctx)
	return v, cmp.Or(v.Err, context.Cause(ctx))
}

// Holds returns the clones for which the volume's newest checkpoint keeps snapshots.
func (v *Volume) Holds() (all []openapi.CloneHold) {
	for _, h := range v.holds {
		all = append(all, openapi.CloneHold{CloneID: h.clone, SnapshotID: h.snapshotID, Snapshot: h.snapshot})
	}
	return all
}

// unadopted returns the holds of a volume whose clones can still be adopted, each with this OriginID.
func (c *Catalog) unadopted(v *Volume, originID string) (all []openapi.CloneHold) {
	for _, h := range v.Holds() {
		if h.OriginID = originID; c.awaitsAdoption(h.CloneID, map[string]bool{}) {
			all = append(all, h)
		}
	}
	return all
}

// awaitsAdoption reports whether the store has an unknown volume that lives, or that living volumes descend from.
func (c *Catalog) awaitsAdoption(id string, seen map[string]bool) bool {
	v := c.volumes[id]
	if v == nil || v.Known || seen[id] {
		return false
	}
	seen[id] = true
	return !v.Deleted || slices.ContainsFunc(v.holds, func(h hold) bool { return c.awaitsAdoption(h.clone, seen) })
}
