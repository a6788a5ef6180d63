package manage

import (
	"cmp"
	"context"
	"errors"

	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// newest returns the backup that a name means, of those that the target has for it. If several sites have written
// them, the cluster's volume of that name decides. forStandby says that the backup begins a standby.
func (t *openTarget) newest(
	ctx context.Context, found []*backup.Backup, name string, forStandby bool,
) (*backup.Backup, error) {
	var here planner.Here
	if backup.HasSeveralWriters(found) {
		soon, cancel := context.WithTimeout(ctx, reportTime)
		defer cancel()
		here.Volume, _ = t.primaryOf(soon, name, found[0].Public().Series) // without a cluster, the user must choose
		var facts planner.Facts
		if forStandby && t.m.cluster.API != nil && (apiSource{t.m}).Identify(soon, &facts) == nil {
			here.StandbyIn = facts.ClusterID
		}
	}
	return t.newestFor(found, name, here)
}

func (t *openTarget) newestFor(found []*backup.Backup, name string, here planner.Here) (*backup.Backup, error) {
	b, warning, err := backup.Newest(found, name, here)
	if warning != "" {
		t.notes.Warnf("volume %s: %s", cmp.Or(b.Volume.Name, name), warning)
	}
	return b, err
}

// primaryOf returns the cluster's volume with a name or an ID if it is a primary of a series, and else nil.
func (t *openTarget) primaryOf(ctx context.Context, name, series string) (*planner.Volume, error) {
	found, err := t.m.Find(ctx, name)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	v := planner.VolumeOf(found)
	if v.Protection.Standby || cmp.Or(v.Protection.Series, v.ID) != series {
		return nil, nil
	}
	if v.Snapshots, err = planner.SnapshotsOf(ctx, apiSource{t.m}, v.ID); err != nil {
		return nil, err
	}
	return &v, nil
}
