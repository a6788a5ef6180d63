package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/objects"
)

func damageMarker(series, run string, region int32) string {
	return fmt.Sprintf("%s%s/%s%s%06d", runsFolder, series, run, damageSuffix, region)
}

// damagedRegion reads the suffix of a damaged piece's marker.
func damagedRegion(suffix string) (int32, bool) {
	region, err := strconv.ParseInt(strings.TrimPrefix(suffix, damageSuffix), 10, 32)
	return int32(region), err == nil
}

// damaged returns the pieces that have a marker.
func (l listing) damaged() pieceSet {
	found := pieceSet{}
	for _, r := range l {
		for _, suffix := range r.markers {
			if region, ok := damagedRegion(suffix); ok {
				found.add(r.name, region)
			}
		}
	}
	return found
}

func (r *run) hasDamagedManifest() bool { return slices.Contains(r.markers, damageSuffix+theManifest) }

func (m *manifest) needsAny(of pieceSet) bool {
	for run, region := range m.pieces {
		if of.has(run, region) {
			return true
		}
	}
	return false
}

// markManifest leaves a marker if err says that a manifest is damaged. Without it, the next reader finds that out.
func (t *Target) markManifest(ctx context.Context, r *run, err error) {
	if errors.Is(err, ErrDamaged) && !errors.Is(err, objects.ErrNotExist) {
		_ = t.store.Put(ctx, r.object()+damageSuffix+theManifest, nil)
	}
}

// markMissing marks the pieces of backups that were not listed, unless they have been written since.
func (t *Target) markMissing(ctx context.Context, series string, runs listing, needed, stored pieceSet) error {
	known, unfinished := runs.damaged(), runs.where(func(r *run) bool { return !r.isDone() })
	suspects := pieceSet{}
	for run, regions := range needed {
		for _, region := range regions {
			if !stored.has(run, region) && !known.has(run, region) && !unfinished.has(run) {
				suspects.add(run, region)
			}
		}
	}
	_, err := t.markUnreadable(ctx, series, suspects)
	return err
}

// isAffected reports whether a backup's manifest is damaged, or names a damaged piece.
func (t *Target) isAffected(ctx context.Context, r *run, damaged pieceSet) (bool, error) {
	if len(damaged) == 0 || r.hasDamagedManifest() {
		return r.hasDamagedManifest(), nil
	}
	m, err := t.manifest(ctx, r)
	if err != nil {
		return !errors.Is(err, objects.ErrNotExist), unlessDamage(err)
	}
	return m.needsAny(damaged), nil
}

// intact returns the backups of which no damage is known.
func (t *Target) intact(ctx context.Context, runs listing) (found listing, _ error) {
	damaged := runs.damaged()
	for _, r := range runs.backups() {
		affected, err := t.isAffected(ctx, r, damaged)
		if err != nil {
			return nil, err
		}
		if !affected {
			found = append(found, r)
		}
	}
	return found, nil
}

// damageText says which backups are known to be damaged, or returns "".
func (t *Target) damageText(ctx context.Context, runs listing) (string, error) {
	intact, err := t.intact(ctx, runs)
	if err != nil {
		return "", err
	}
	affected := runs.backups().where(func(r *run) bool { return !intact.has(r.name) })
	if len(affected) == 0 {
		return "", nil
	}
	all := words.Count(uint64(len(runs.backups())), "backup")
	return damagetext.OfBackups(len(affected), all, words.Time(affected.newest().time)), nil
}
