package manage

import (
	"context"
	"slices"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// clearDisk removes the data that a full import replaces. A volume with snapshots would store its
// unchanged blocks twice, so there the import compares each block, and finish clears the rest.
func (i *importer) clearDisk(ctx context.Context, v *volume.Volume, to *image.BoundedDisk) (finish func(context.Context) error, _ error) {
	nothing := func(context.Context) error { return nil }
	switch {
	case i.image.Header().From != "" || i.from != 0 || v.Stats().Used == 0:
		return nothing, nil
	case !hasSnapshots(v):
		return nothing, v.Discard(ctx, 0, v.Size())
	}
	replaced := &image.ReplacedDisk{Disk: to.Disk}
	to.Disk = replaced
	if makeRoom := to.MakeRoom; makeRoom != nil {
		to.MakeRoom = func(ctx context.Context) error {
			if err := replaced.ClearRest(ctx); err != nil {
				return err
			}
			return makeRoom(ctx)
		}
	}
	return replaced.ClearRest, nil
}

// hasSnapshots does not count the marks of imports.
func hasSnapshots(v *volume.Volume) bool {
	return slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return !imported.IsMark(s.ID) })
}
