package backup

import (
	"context"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/fault"
)

// Remains returns the newest run of each series that has no backup. Only its volume's next backup frees such a run,
// so after the volume's deletion it takes room that no list of backups explains.
func (t *Target) Remains(ctx context.Context) ([]*Backup, error) {
	all, err := t.listAll(ctx, runsFolder)
	if err != nil {
		return nil, err
	}
	var runs listing
	for _, series := range slices.Sorted(maps.Keys(all)) {
		if newest := all[series].manifests().newest(); newest != nil && len(all[series].backups()) == 0 {
			runs = append(runs, newest)
		}
	}
	return t.describe(ctx, runs)
}

// Unfinished is Remains for the runs that a query's client may use.
func (t *Target) Unfinished(ctx context.Context, q Query) ([]*Backup, error) {
	all, err := t.Remains(ctx)
	return slices.DeleteFunc(all, func(b *Backup) bool { return !q.permits(b) }), err
}

// ClearNamed is Clear for the only series without a backup whose volume has a name.
func (t *Target) ClearNamed(ctx context.Context, name string) (bool, error) {
	all, err := t.Remains(ctx)
	all = slices.DeleteFunc(all, func(b *Backup) bool { return b.Volume.Name != name })
	if err != nil || len(all) != 1 {
		return false, err
	}
	return t.Clear(ctx, all[0].series)
}

// explainFull adds to the error of a full target that another volume's remains take room.
func (s *Site) explainFull(ctx context.Context, full error) error {
	all, _ := s.Remains(ctx) // the error stands without them
	for _, b := range all {
		if b.series != s.series() {
			return fault.AddHint(full, "the unfinished first backup of another volume also takes room: "+
				"`graven backup rm "+b.series+" --all` frees it")
		}
	}
	return full
}
