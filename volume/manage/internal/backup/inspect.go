package backup

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
)

// minArchived is the size, in bytes, below which lifecycle rules usually leave an object where it is.
const minArchived = 128 << 10

// inspect marks the pieces of a backup that are missing or empty, and the archived pieces of its series. It reports
// whether it has marked any. Each run inspects its parent, because an increment on a lost piece can't be restored.
//
// A listing only raises a suspicion, which a read of one byte confirms. Not all servers list an archived object with
// such a class. But lifecycle rules go by age, so the oldest large piece stands for all others. S3's class
// Intelligent-Tiering goes by the last read instead, and so never archives that piece. There, one is also drawn by lot.
func (t *Target) inspect(ctx context.Context, m *manifest, known pieceSet) (marked bool, _ error) {
	stored, suspects := pieceSet{}, pieceSet{}
	var oldest, drawn piece
	var tiered int
	err := t.eachPiece(ctx, m.series, "", func(p piece, size int64, class string) {
		if size == 0 || p.run > m.name || known.has(p.run, p.region) {
			return
		}
		stored.add(p.run, p.region)
		if class == "GLACIER" || class == "DEEP_ARCHIVE" {
			suspects.add(p.run, p.region)
		}
		if size >= minArchived && (oldest.run == "" || p.run < oldest.run) {
			oldest = p
		}
		if size >= minArchived && class == "INTELLIGENT_TIERING" {
			if tiered++; rand.IntN(tiered) == 0 {
				drawn = p
			}
		}
	})
	if err != nil {
		return false, err
	}

	for _, sample := range slices.DeleteFunc([]piece{oldest, drawn}, func(p piece) bool { return p.run == "" }) {
		if _, err := t.get(ctx, sample.name(), 1); errors.Is(err, ErrDamaged) {
			suspects = stored
		} else if err != nil {
			return false, err
		}
	}
	for run, region := range m.pieces {
		if !stored.has(run, region) && !known.has(run, region) {
			suspects.add(run, region)
		}
	}
	return t.markUnreadable(ctx, m.series, suspects)
}

// markUnreadable marks the pieces of which no byte can be read, and reports whether there are any.
func (t *Target) markUnreadable(ctx context.Context, series string, suspects pieceSet) (bool, error) {
	var marked atomic.Bool
	for run, regions := range suspects {
		err := each(ctx, regions, func(ctx context.Context, region int32) error {
			last, err := t.get(ctx, pieceName(series, run, region), 1)
			if unlessDamage(err) != nil || (err == nil && len(last) > 0) {
				return err
			}
			marked.Store(true)
			return t.put(ctx, damageMarker(series, run, region), nil)
		})
		if err != nil {
			return false, err
		}
	}
	return marked.Load(), nil
}
