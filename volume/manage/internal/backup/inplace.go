package backup

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/gravenio/graven/volume/manage/internal/image"
)

// basesTried is how many backups Replace compares with the one that it restores.
const basesTried = 8

// Replace makes the volume's disk equal a backup, and reads as little of the target as the volume's intact snapshots
// allow. apply imports an export; if that is an increment, it first rolls the disk back to the increment's base.
//
// The disk gets no snapshot of the backup. Roles and policies would take that for a snapshot that the volume has
// followed, or has just taken.
func (s *Site) Replace(ctx context.Context, b *Backup, apply func(context.Context, io.Reader) error) error {
	local, err := s.history(ctx)
	if err != nil {
		return err
	}
	if b.base == nil {
		local = s.unlessDamaged(ctx, local, b.run)
	}
	if b.base == nil && local.has(b.run) {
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
	if best.run != nil && s.unlessDamaged(ctx, local, best.run) == nil {
		return &manifest{}, nil
	}
	return best, nil
}

// unlessDamaged returns no snapshots if the volume's snapshot of a backup can't be read: its neighbors share most of
// its objects. Only a read can tell, because the damage of an idle volume raises no alarm.
func (s *Site) unlessDamaged(ctx context.Context, local history, r *run) history {
	if !local.has(r) {
		return local
	}
	of := local.find(r.identity)
	err := s.readWhole(ctx, of)
	if err == nil {
		return local
	}
	if ctx.Err() == nil {
		s.Feedback.Warnf("snapshot %s@%s can't be read, so the restore reads the whole backup: %v",
			s.Description.Name, of.Name, err)
	}
	return nil
}

func (s *Site) readWhole(ctx context.Context, of Snapshot) error {
	reader, err := s.Volume.Open(ctx, of, "")
	if err != nil {
		return err
	}
	defer reader.Close()

	data, err := source{Snapshot: reader}.changes(ctx)
	if err != nil {
		return err
	}
	var total int64
	for _, bytes := range data {
		total += bytes
	}
	s.begin(total)
	return inParallel(ctx, readsAtOnce, slices.Sorted(maps.Keys(data)), func() func(context.Context, int32) error {
		free := make([]byte, batchSize)
		return func(ctx context.Context, region int32) error {
			defer s.Progress.Done.Add(data[region])
			from := uint64(region) * regionSize
			return readData(ctx, reader, from, min(from+regionSize, reader.Size()), free)
		}
	})
}

// readData reads what is no hole between two blocks.
func readData(ctx context.Context, s image.Snapshot, from, to uint64, free []byte) error {
	return image.EachPartIn(ctx, s, "", from, to, func(off, n uint64, _ bool) (err error) {
		for end := off + n; off < end && err == nil; off += n {
			n = min(end-off, uint64(len(free)))
			err = s.Read(ctx, free[:n], off)
		}
		return err
	})
}
