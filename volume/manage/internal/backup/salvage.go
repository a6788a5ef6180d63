package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// maxLost limits the ranges that Salvage returns.
const maxLost = 1000

// salvage is how a damaged backup is restored. It is zero for an intact backup.
type salvage struct {
	// lost has the damaged pieces that a restore leaves out.
	lost pieceSet
	// older has, by region, the runs whose pieces take the place of a lost first piece. donors are their backups.
	older  map[int32][]string
	donors listing
	// base, unless nil, is the backup from which a restore in place must begin, since its pieces were not read.
	base *manifest
}

// Salvage reads a backup, and has later restores of b leave its damaged pieces out. It returns the parts of the disk
// that then have older data or zeroes. These are whole regions: only the damaged piece knew which blocks it changed.
//
// The separate pass lets each owner of a job report the same ranges, wherever it continues.
func (t *Target) Salvage(ctx context.Context, b *Backup, notes *feedback.Sink) (lost []openapi.LostRange, _ error) {
	b.salvage = salvage{}
	err := t.holding(ctx, b, func(m *manifest) (err error) {
		lost, err = t.salvageBeyond(ctx, b, m, &manifest{}, notes)
		return err
	})
	return lost, err
}

// SalvageInPlace is Salvage for [Site.Replace]. A piece whose data a snapshot of the volume has is no loss.
func (s *Site) SalvageInPlace(ctx context.Context, b *Backup) (lost []openapi.LostRange, _ error) {
	b.salvage = salvage{}
	local, err := s.history(ctx)
	if err != nil {
		return nil, err
	}
	if local = s.unlessDamaged(ctx, local, b.run); local.has(b.run) {
		return nil, nil
	}

	err = s.holding(ctx, b, func(m *manifest) (err error) {
		if b.base, err = s.closest(ctx, local, m); err != nil {
			return err
		}
		kept := *b.base
		kept.Regions = slices.DeleteFunc(slices.Clone(kept.Regions), func(r region) bool {
			_, has := b.base.region(r.Number)
			_, wants := m.region(r.Number)
			return len(has) > len(wants) || !slices.Equal(has, wants[:len(has)])
		})
		lost, err = s.salvageBeyond(ctx, b, m, &kept, s.Feedback)
		return err
	})
	return lost, err
}

// salvageBeyond does not read the pieces of kept.
func (t *Target) salvageBeyond(
	ctx context.Context, b *Backup, m, kept *manifest, notes *feedback.Sink,
) ([]openapi.LostRange, error) {
	v := &verifier{Target: t, notes: notes, series: b.series, read: pieceSet{}, damaged: pieceSet{}}
	damaged, err := v.isDamagedBeyond(ctx, b.run, kept)
	if !damaged || err != nil {
		return nil, err
	}
	if err := v.findOlder(ctx, b, m); err != nil {
		return nil, err
	}
	b.lost, b.damaged = v.damaged, true
	return m.rangesOf(v.damaged), nil
}

// findOlder finds data for the regions that have lost their first piece.
//
// Without an increment, a region still has the older data of its earlier pieces. But the first piece has the whole
// region, and the manifest does not name what it has replaced. So the search goes back through the older backups,
// until one has an intact first piece or no data there. The increments on the way are newer than that piece, and count.
func (v *verifier) findOlder(ctx context.Context, b *Backup, m *manifest) error {
	var open []int32
	for _, r := range m.Regions {
		if v.damaged.has(m.Runs[r.Pieces[0]], r.Number) {
			open = append(open, r.Number)
		}
	}
	runs, err := v.list(ctx, m.series)
	if err != nil {
		return err
	}

	all, err := v.look(ctx, runs, 0)
	if err != nil {
		return err
	}
	// Any backup outside its past has writes that this disk never had.
	past := all.Past(all.Last(func(o *openapi.Backup) bool { return o.BackupID == m.id }))

	b.older = map[int32][]string{}
	for _, older := range slices.Backward(past[:max(0, len(past)-1)]) {
		if len(open) == 0 {
			break
		}
		donor, err := v.manifest(ctx, all.backupOf(older).run)
		if unlessDamage(err) != nil {
			return err
		}
		if err != nil || !(Query{Owns: v.Owns}).permits(&Backup{header: donor.header}) {
			continue
		}
		if open, err = v.takeFrom(ctx, b, m, donor, open); err != nil {
			return err
		}
	}
	return nil
}

// takeFrom gives some regions the intact pieces of an older backup. It returns those that still lack a first piece.
func (v *verifier) takeFrom(ctx context.Context, b *Backup, m, donor *manifest, regions []int32) ([]int32, error) {
	part := *donor
	part.Regions = slices.DeleteFunc(slices.Clone(part.Regions), func(r region) bool {
		_, isWanted := slices.BinarySearch(regions, r.Number)
		return !isWanted
	})
	if err := v.readBeyond(ctx, &part, &manifest{}); err != nil {
		return nil, err
	}

	var open []int32
	for _, r := range part.Regions {
		_, own := m.region(r.Number)
		_, theirs := donor.region(r.Number)
		if v.damaged.has(theirs[0], r.Number) {
			open = append(open, r.Number)
		}
		theirs = slices.DeleteFunc(theirs, func(run string) bool {
			return v.damaged.has(run, r.Number) || slices.Contains(own, run) || slices.Contains(b.older[r.Number], run)
		})
		if len(theirs) == 0 {
			continue
		}
		b.older[r.Number] = append(theirs, b.older[r.Number]...)
		if !slices.Contains(b.donors, donor.run) {
			b.donors = append(b.donors, donor.run)
		}
	}
	return open, nil
}

func (m *manifest) rangesOf(pieces pieceSet) (all []openapi.LostRange) {
	for run, region := range m.pieces {
		if !pieces.has(run, region) {
			continue
		}
		from, to := m.bounds(region)
		if n := len(all); n == 0 || (all[n-1].OffsetBytes+all[n-1].LengthBytes < from && n < maxLost) {
			all = append(all, openapi.LostRange{OffsetBytes: from})
		}
		last := &all[len(all)-1]
		last.LengthBytes = to - last.OffsetBytes
	}
	return all
}

// lostText tells salvages of one backup apart. Pieces can be put back, and a restore must not continue on a disk that
// an earlier owner has written without them.
func (b *Backup) lostText() string {
	switch {
	case len(b.lost) == 0:
		return ""
	case len(b.older) == 0:
		return fmt.Sprint(b.lost)
	}
	return fmt.Sprint(b.lost, b.older)
}

// restoredAs returns the snapshot that a restore of the backup leaves. After a salvage, it has a name and an identity
// of its own, so that no later backup takes it for the base of an increment.
func (b *Backup) restoredAs() Snapshot {
	if len(b.lost) == 0 {
		return Snapshot{ID: b.SnapshotID, Name: b.Snapshot}
	}
	id := uuid.NewSHA1(b.SnapshotID, []byte(b.id+b.lostText()))
	return Snapshot{ID: id, Name: recovery.SalvagedName(b.Snapshot)}
}

// withoutLost returns the manifest by which the backup is restored.
func (b *Backup) withoutLost(m *manifest) *manifest {
	if len(b.lost) == 0 {
		return m
	}
	rest, as := *m, b.restoredAs()
	rest.Snapshot, rest.SnapshotID, rest.contents = as.Name, as.ID, contents{}
	rest.Data = 0
	indexes := map[string]int32{}
	for _, r := range m.Regions {
		_, own := m.region(r.Number)
		own = slices.DeleteFunc(own, func(run string) bool { return b.lost.has(run, r.Number) })
		if runs := slices.Concat(b.older[r.Number], own); len(runs) > 0 {
			rest.addRegion(r, runs, indexes)
		}
	}
	return &rest
}
