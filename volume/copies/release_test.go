package copies

import (
	"errors"
	"testing"
)

func TestReplacedDiskIsPutBack(t *testing.T) {
	t.Parallel()
	dir := formatted(t, t.TempDir())
	old := opened(t, dir, Options{})
	if err := errors.Join(old.Create(copyID, ownerID), old.Close()); err != nil {
		t.Fatal(err)
	}
	o := Options{Daemon: old.marker.Daemon, Known: opened(t, formatted(t, t.TempDir()), Options{}).Status().Incarnation}
	_, err := Open(dir, o)
	refuses(t, "the replaced disk", err, ErrNoDisk, dir, "graven store release "+dir)
	if _, err := Release(dir); err != nil {
		t.Fatal(err)
	}
	if all := opened(t, dir, o).Copies(); len(all) != 1 {
		t.Errorf("the disk has the copies %+v", all)
	}
}
