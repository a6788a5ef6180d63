package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/volumes/targetfile"
)

func TestBandwidthComesFromTheFile(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f, err := Init(t.Context(), targetfile.Folder(t.TempDir()), "t", t.TempDir())
	w.must(err)
	f.Bandwidth = "2MiB"
	target, err := Open(t.Context(), f)
	w.must(err)
	defer target.Close()
	w.want(target.bandwidth == 2<<20, "the limit is %d", target.bandwidth)
}

func TestBandwidthIsSharedByAllPieces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		v, ended := w.emptyVolume(), make(chan error, 1)
		for cell := range uint64(8) {
			v.write(cell, perRegion+cell, 2*perRegion+cell)
		}
		s := v.site(nil)
		s.bandwidth = cellSize
		go func() { ended <- errorOf(s.Backup(t.Context(), v.snapshots[7].ID.String(), nil)) }()
		time.Sleep(19 * time.Second) // there are 24 cells, and the first read of 4 does not wait
		w.want(len(ended) == 0, "the backup exceeds the limit")
		time.Sleep(2 * time.Second)
		w.want(len(ended) == 1, "the backup stays below the limit")
		w.must(<-ended)
		w.want(w.wantWhole() == 1, "the backup is missing")
	})
}
