package backup

import (
	"context"
	"hash/crc32"
	"io"
	"slices"

	"github.com/google/uuid"
)

// A restore to a volume has at most maxSteps, each with at least minStep bytes of data.
const minStep, maxSteps = 256 << 20, 256

// Position says how far a restore has come. Its upper half identifies the backup, and its lower half is the first
// region that the disk lacks. Zero is the beginning of any restore.
type Position uint64

func (b *Backup) position(region int32) Position {
	return Position(crc32.ChecksumIEEE([]byte(b.identity+b.lostText())))<<32 | Position(region)
}

func (p Position) region() int32 { return int32(uint32(p)) }

// Has reports whether a position belongs to a restore of this backup.
func (b *Backup) Has(p Position) bool { return p == b.position(p.region()) }

// IsOf reports whether a snapshot was imported from this backup.
func (b *Backup) IsOf(snapshotID uuid.UUID) bool {
	identity := Snapshot{ID: snapshotID}.identity()
	return identity == b.identity || (len(b.lost) > 0 && identity == b.restoredAs().identity())
}

// Step is a part of a restore.
type Step struct {
	// Export has some regions of the disk, and leaves the others out.
	Export io.Reader
	// From is zero for the first step, and To for the last.
	From, To Position
}

// RestoreFrom passes a backup to apply, in steps. A caller that records each step's end can continue from there.
func (t *Target) RestoreFrom(
	ctx context.Context, b *Backup, from Position, apply func(context.Context, Step) error,
) error {
	if !b.Has(from) {
		from = 0
	}
	return t.holding(ctx, b, func(m *manifest) error {
		left := slices.DeleteFunc(slices.Clone(m.Regions), func(r region) bool { return r.Number < from.region() })
		t.Progress.Done.Store(m.Data - dataOf(left))

		for {
			part, to := *m, Position(0)
			part.Regions, left = cutStep(left, max(minStep, m.Data/maxSteps))
			if len(left) > 0 {
				to = b.position(left[0].Number)
			}
			err := t.export(ctx, &manifest{}, &part, Snapshot{}, func(ctx context.Context, export io.Reader) error {
				return apply(ctx, Step{export, from, to})
			})
			if err != nil || to == 0 {
				return err
			}
			from = to
		}
	})
}

func dataOf(regions []region) (sum int64) {
	for _, r := range regions {
		sum += r.Data
	}
	return sum
}

func cutStep(regions []region, bytes int64) (step, rest []region) {
	n := 0
	for ; n < len(regions) && bytes > 0; n++ {
		bytes -= regions[n].Data
	}
	return regions[:n], regions[n:]
}
