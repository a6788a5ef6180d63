package backup

import (
	"context"
	"errors"
	"io"
	"slices"
)

// basesTried is how many backups Replace compares with the one that it restores.
const basesTried = 8

// Replace makes the volume's disk equal a backup, and reads as little of the target as the volume's snapshots allow.
// apply imports an export; if that is an increment, it first rolls the disk back to the increment's base.
//
// The disk gets no snapshot of the backup. Roles and policies would take that for a snapshot that the volume has
// followed, or has just taken.
func (s *Site) Replace(ctx context.Context, b *Backup, apply func(context.Context, io.Reader) error) error {
	local, err := s.history(ctx)
	if err != nil {
		return err
	}
	if local.has(b.run) {
		return s.Volume.RollBack(ctx, local.find(b.identity))
	}
	return s.holding(ctx, b, func(m *manifest) error {
		base := b.base
		if base == nil {
			if base, err = s.closest(ctx, local, m); err != nil {
				return err
			}
		}
		var from Snapshot
		if base.run != nil {
			from = local.find(base.identity)
		}
		_, total := differences(base, m)
		s.begin(total)
		unnamed := *m
		unnamed.Snapshot = ""
		return s.export(ctx, base, &unnamed, from, apply)
	})
}

// closest returns the backup whose snapshot the volume has, and from which m differs least. Without such a backup,
// it returns an empty manifest. A base needs only its manifest, so its pieces may be damaged.
func (s *Site) closest(ctx context.Context, local history, m *manifest) (*manifest, error) {
	runs, err := s.list(ctx, m.series)
	if err != nil {
		return nil, err
	}
	bases := runs.backups().where(local.has)
	distance := func(r *run) int64 { return max(r.number-m.number, m.number-r.number) }
	slices.SortStableFunc(bases, func(a, b *run) int { return int(distance(a) - distance(b)) })

	best, least := &manifest{}, int64(0)
	for _, r := range bases[:min(len(bases), basesTried)] {
		base, err := s.manifest(ctx, r)
		if errors.Is(err, ErrDamaged) {
			continue
		} else if err != nil {
			return nil, err
		}
		if _, bytes := differences(base, m); best.run == nil || bytes < least {
			best, least = base, bytes
		}
	}
	return best, nil
}
