package manage

import (
	"cmp"
	"context"

	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// newest returns the backup that a name means, of those that the target has for it. If several sites have written them,
// the cluster's volume with the name or the ID local decides, if that is a primary of their series.
func (t *openTarget) newest(
	ctx context.Context, found []*backup.Backup, of SnapshotName, local string,
) (*backup.Backup, error) {
	if of.Snapshot != "" {
		return found[0], nil
	}
	var primary *planner.Volume
	if backup.HasSeveralWriters(found) {
		soon, cancel := context.WithTimeout(ctx, reportTime)
		defer cancel()
		if v, err := t.m.Find(soon, local); err == nil { // without a cluster, the user must choose
			primary = new(planner.VolumeOf(v))
			if has := &primary.Protection; has.Standby || cmp.Or(has.Series, v.VolumeID) != found[0].Public().Series {
				primary = nil
			}
		}
	}
	return backup.Newest(found, of.Volume, primary)
}
