package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// maxLost limits the ranges that Salvage returns.
const maxLost = 1000

// Salvage reads a backup, and has later restores of b leave its damaged pieces out. It returns the parts of the disk
// that then have older data or zeroes. These are whole regions: only the damaged piece knew which blocks it changed.
//
// The separate pass lets each owner of a job report the same ranges, wherever it continues.
func (t *Target) Salvage(ctx context.Context, b *Backup, notes *feedback.Sink) (lost []openapi.LostRange, _ error) {
	b.lost = nil
	err := t.holding(ctx, b, func(m *manifest) error {
		v := &verifier{Target: t, notes: notes, series: b.series, read: pieceSet{}, damaged: pieceSet{}}
		damaged, err := v.isDamagedBeyond(ctx, b.run, &manifest{})
		if damaged && err == nil {
			b.lost, b.damaged, lost = v.damaged, true, m.rangesOf(v.damaged)
		}
		return err
	})
	return lost, err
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
	if len(b.lost) == 0 {
		return ""
	}
	return fmt.Sprint(b.lost)
}

// restoredAs returns the snapshot that a restore of the backup leaves. After a salvage, it has a name and an identity
// of its own, so that no later backup takes it for the base of an increment.
func (b *Backup) restoredAs() Snapshot {
	if len(b.lost) == 0 {
		return Snapshot{ID: b.SnapshotID, Name: b.Snapshot}
	}
	id := uuid.NewSHA1(b.SnapshotID, []byte(b.id+b.lostText()))
	return Snapshot{ID: id, Name: words.Clip("damaged:"+b.Snapshot, maxSnapshotName)}
}

const maxSnapshotName = 63

// withoutLost returns the manifest by which the backup is restored.
func (b *Backup) withoutLost(m *manifest) *manifest {
	if len(b.lost) == 0 {
		return m
	}
	rest, as := *m, b.restoredAs()
	rest.Snapshot, rest.SnapshotID, rest.Regions = as.Name, as.ID, nil
	for _, r := range m.Regions {
		isLost := func(i int32) bool { return b.lost.has(m.Runs[i], r.Number) }
		if r.Pieces = slices.DeleteFunc(slices.Clone(r.Pieces), isLost); len(r.Pieces) > 0 {
			rest.Regions = append(rest.Regions, r)
		}
	}
	return &rest
}
