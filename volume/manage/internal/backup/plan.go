package backup

import (
	"context"

	"github.com/gravenio/graven/volume/manage/internal/image"
)

const (
	// minWeight is the least that an increment weighs, in bytes: each costs a restore one request.
	minWeight = 256 << 10
	maxPieces = regionSize/minWeight + 1
)

// outweighs reports whether a region is sent whole. The threshold is half to all of its data, so that evenly
// written regions don't all reach it in the same run.
func outweighs(r region) bool {
	share := 128 + int64(uint32(r.Number)*0x9e3779b1>>25)
	return r.Weight > r.Data*share/256
}

// source is the snapshot of a run.
type source struct {
	image.Snapshot
	// base names the parent's snapshot, or is "". isBase says that the snapshot itself is that one.
	base   string
	isBase bool
}

// changes returns how many bytes of each region differ from the base.
func (s source) changes(ctx context.Context) (map[int32]int64, error) {
	changed := map[int32]int64{}
	if s.isBase {
		return changed, nil
	}
	return changed, image.EachPart(ctx, s, s.base, func(off, n uint64, _ bool) error {
		for end := off + n; off < end; off += n {
			n = min(end-off, regionSize-off%regionSize)
			changed[int32(off/regionSize)] += int64(n)
		}
		return nil
	})
}

func (s source) dataIn(ctx context.Context, from, to int64) (sum int64, err error) {
	err = image.EachPartIn(ctx, s, "", uint64(from), uint64(to), func(_, n uint64, _ bool) error {
		sum += int64(n)
		return nil
	})
	return sum, err
}

// plan copies the parent's lists, and appends the run's pieces. isStale says which lists must not go on.
func (m *manifest) plan(
	ctx context.Context, s source, changed map[int32]int64, parent *manifest, isStale func(int32, []string) bool,
) (err error) {
	indexes := map[string]int32{}
	for number := range m.regionCount() {
		r, runs := parent.region(number)
		from, to := m.bounds(number)
		_, formerEnd := parent.bounds(number)
		whole := len(runs) > 0 && (to < formerEnd || isStale(number, runs))
		if whole || changed[number] > 0 {
			if r.Data, err = s.dataIn(ctx, from, to); err != nil {
				return err
			}
			added := changed[number]
			if r.Weight += max(minWeight, added); whole || len(runs) == 0 || outweighs(r) {
				runs, r.Weight, added = nil, 0, r.Data
			}
			runs, m.Added = append(runs, m.name), m.Added+added
		}
		if r.Data > 0 {
			m.addRegion(r, runs, indexes)
		}
	}
	return nil
}

func (m *manifest) addRegion(r region, runs []string, indexes map[string]int32) {
	r.Pieces = make([]int32, len(runs))
	for i, name := range runs {
		if _, known := indexes[name]; !known {
			indexes[name], m.Runs = int32(len(m.Runs)), append(m.Runs, name)
		}
		r.Pieces[i] = indexes[name]
	}
	m.Regions, m.Data = append(m.Regions, r), m.Data+r.Data
}
