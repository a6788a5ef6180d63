package adoption

import (
	"cmp"
	"context"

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
