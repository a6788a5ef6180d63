package mirror

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/copies"
)

// A folder on this host that hangs does not keep others from using the store.
func TestFolderHangs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	c.until("nothing is to be done", s.Settled)
	id, dir := newID(), t.TempDir()
	folder := copies.Folder(dir, id.String())
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	marker := filepath.Join(folder, "graven-store")
	if err := unix.Mkfifo(marker, 0o600); err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	c.state.Origins = []Copy{{ID: id, Volume: newID(), Condition: OK, Dir: dir}}
	c.mu.Unlock()
	w, err := os.OpenFile(marker, os.O_WRONLY, 0) // waits until it is read
	if err != nil {
		t.Fatal(err)
	}
	if s.registry.mu.TryLock() {
		s.registry.mu.Unlock()
	} else {
		t.Error("the store is locked while a folder is opened")
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}
