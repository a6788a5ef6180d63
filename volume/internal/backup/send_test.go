package backup

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBandwidthIsSharedByAllPieces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		v, ended := w.emptyVolume(), make(chan error, 1)
		for cell := range uint64(8) {
			v.write(cell, perRegion+cell, 2*perRegion+cell)
		}
		s := v.site(nil)
		s.Target.bandwidth = cellSize
		go func() { ended <- errorOf(s.Backup(t.Context(), v.snapshots[7].ID.String(), nil)) }()
		time.Sleep(19 * time.Second) // there are 24 cells, and the first read of 4 does not wait
		w.want(len(ended) == 0, "the backup exceeds the limit")
		time.Sleep(2 * time.Second)
		w.want(len(ended) == 1, "the backup stays below the limit")
		w.must(<-ended)
		w.want(w.wantWhole() == 1, "the backup is missing")
	})
}
