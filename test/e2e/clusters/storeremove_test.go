package clusters

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
)

// A copy that no volume lists raises an alarm, is shown, and stays until an operator has it removed.
func TestStoreRemove(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	args := []string{"--daemons", "2", "--pool-size", e2e.SmallPool}
	if err := e2e.StartDev(t, dir, args...).Stop(); err != nil {
		t.Fatal(err)
	}
	place, id, volume := filepath.Join(dir, "d1", "store"), uuid.NewString(), uuid.NewString()
	disk, err := copies.Open(place, copies.Options{Daemon: "d1"})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(disk.Create(id, volume), disk.Close()); err != nil {
		t.Fatal(err)
	}
	c := e2e.StartDev(t, dir, args...)
	const alarm = "has copies that no volume lists: 1, with 0 bytes"
	await.Until(t, "there is no alarm", func() bool {
		return slices.ContainsFunc(c.Show().Status().Alarms, func(a openapi.Alarm) bool { return strings.Contains(a.Detail, alarm) })
	})
	if out, _, _ := e2e.Run(t, nil, "status", "--api", c.API); !strings.Contains(out, alarm) {
		t.Errorf("the status: %s", out)
	}
	if out := e2e.Must(t, "daemon", "show", "d1", "--api", c.API); !strings.Contains(out, id+" of volume "+volume) {
		t.Errorf("shown as %s", out)
	}
	if _, errs, status := e2e.Run(t, nil, "store", "remove", "d1", id, "--api", c.API); status != e2e.ExitUsage || !strings.Contains(errs, "--yes") {
		t.Errorf("without an answer: %d, %s", status, errs)
	}
	if _, errs, status := e2e.Run(t, nil, "store", "remove", "d1", volume, "--yes", "--api", c.API); status != e2e.ExitFailed || !strings.Contains(errs, "daemon d1 has no copy "+volume) {
		t.Errorf("another copy: %d, %s", status, errs)
	}
	e2e.Must(t, "store", "remove", "d1", id, "--yes", "--api", c.API)
	await.Until(t, func() string { return "the copy is still there" }, func() bool {
		_, err := os.Stat(copies.Folder(place, id))
		return errors.Is(err, fs.ErrNotExist)
	})
}
