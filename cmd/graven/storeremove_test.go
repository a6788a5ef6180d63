package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/volume/copies"
)

// A copy that no volume lists raises an alarm, is shown, and stays until an operator has it removed.
func TestStoreRemove(t *testing.T) {
	skipShort(t)
	dir := t.TempDir()
	args := []string{"--daemons", "2", "--pool-size", smallPool}
	if err := startDev(t, dir, args...).stop(); err != nil {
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
	c := startDev(t, dir, args...)
	var out string
	await.Until(t, func() string { return "there is no alarm: " + out }, func() bool {
		out, _, _ = graven(t, nil, "status", "--api", c.api)
		return strings.Contains(out, "has copies that no volume lists: 1, with 0 bytes")
	})
	if out := must(t, "daemon", "show", "d1", "--api", c.api); !strings.Contains(out, id+" of volume "+volume) {
		t.Errorf("shown as %s", out)
	}
	if _, errs, status := graven(t, nil, "store", "remove", "d1", id, "--api", c.api); status != exitUsage || !strings.Contains(errs, "--yes") {
		t.Errorf("without an answer: %d, %s", status, errs)
	}
	if _, errs, status := graven(t, nil, "store", "remove", "d1", volume, "--yes", "--api", c.api); status != exitFailed || !strings.Contains(errs, "daemon d1 has no copy "+volume) {
		t.Errorf("another copy: %d, %s", status, errs)
	}
	must(t, "store", "remove", "d1", id, "--yes", "--api", c.api)
	await.Until(t, func() string { return "the copy is still there" }, func() bool {
		_, err := os.Stat(copies.Folder(place, id))
		return errors.Is(err, fs.ErrNotExist)
	})
}
