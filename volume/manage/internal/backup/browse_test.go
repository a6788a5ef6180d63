package backup

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
)

// wantRead compares a range of a view with the disk.
func (w *world) wantRead(v *View, d *disk, off, n uint64) {
	w.Helper()
	got, want := bytes.Repeat([]byte{0xee}, int(n)), make([]byte, n)
	for i := range want {
		want[i] = d.cells[(off+uint64(i))/cellSize]
	}
	w.must(v.Read(w.Context(), got, off))
	w.want(bytes.Equal(got, want), "%d bytes at %d differ", n, off)
}

func TestViewHasTheDisk(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.emptyVolume()
	const regions = cachedRegions + 3
	v.disk = newDisk(regions * regionSize)
	for i := range uint64(regions - 1) { // each region has other cells, which a reused buffer must not show
		v.write(i*perRegion+i, (i+1)*perRegion-1)
	}
	w.must(v.write(8, 9, 10, 11).backup(nil))
	delete(v.disk.cells, 0)
	w.must(v.write(1).backup(nil))

	fetched := 0
	counting := w.target(func(r request) error {
		if r.verb == "get" {
			fetched++
		}
		return nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	w.must(counting.Browse(ctx, w.backups()[1], func(view *View) error {
		defer cancel() // as Ctrl-C does
		for _, i := range []uint64{0, 1, 2, 3, 4, 5, 0, 2} {
			w.wantRead(view, v.disk, i*regionSize+1, 6*cellSize)
		}
		w.wantRead(view, v.disk, regionSize-100, 200)
		before := fetched
		w.wantRead(view, v.disk, 2*regionSize, 1)
		w.wantRead(view, v.disk, view.Size()-1, 1)
		w.want(before > 0 && fetched == before, "%d requests for a cached region and a hole", fetched-before)
		w.want(view.Read(ctx, make([]byte, 2), view.Size()-1) != nil, "a read beyond the end succeeds")

		var holes []bool
		w.must(view.Allocation(ctx, 4*regionSize+1, regionSize, func(_ uint64, hole bool) bool {
			holes = append(holes, hole)
			return true
		}))
		w.want(slices.Equal(holes, []bool{false, true}), "the holes are %v", holes)
		return nil
	}))
	w.wantNoGarbage()
}

func TestViewFailsOnlyForTheDamagedRegion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	b := w.backups()[0]
	w.stored.Store(pieceName(b.series, b.name, 1), []byte(strings.Repeat("x", 100)))
	w.must(w.target(nil).Browse(t.Context(), b, func(view *View) error {
		for range 2 {
			err := view.Read(t.Context(), make([]byte, 1), regionSize)
			w.want(errors.Is(err, ErrDamaged), "the damaged region: %v", err)
			w.wantRead(view, v.disk, 0, 2*cellSize)
		}
		return nil
	}))
}
