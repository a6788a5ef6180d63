package copies

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A copy that was listed would count as complete at the control plane.
func TestCopyWhoseFolderHasVanished(t *testing.T) {
	t.Parallel()
	dir, id, volume := formatted(t, t.TempDir()), newID(), newID()
	d := opened(t, dir, Options{})
	wantListed := func(after string, n int, err error) {
		t.Helper()
		if err = errors.Join(err, d.Probe()); err != nil || len(d.Copies()) != n {
			t.Fatalf("after %s: %+v, %v", after, d.Copies(), err)
		}
	}
	wantListed("its creation", 1, d.Create(id, volume))
	wantListed("a move", 0, os.Rename(Folder(dir, id), filepath.Join(dir, "away")))
	wantListed("its return", 1, os.Rename(filepath.Join(dir, "away"), Folder(dir, id)))
	wantListed("its removal", 0, os.RemoveAll(Folder(dir, id)))
	wantListed("another creation", 1, d.Create(id, volume))
}
