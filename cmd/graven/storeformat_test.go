package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/volume/copies"
)

func TestStoreFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out, errs, status := graven(t, nil, "store", "format", dir, "-o", "json")
	var made storeDisk
	if err := json.Unmarshal([]byte(out), &made); err != nil || status != ui.ExitOK || made.Dir != dir || made.DiskID == "" {
		t.Fatalf("exit status %d, %s%s, %v", status, out, errs, err)
	}
	if out := must(t, "store", "format", dir); !strings.Contains(out, made.DiskID) { // no agent has used it
		t.Errorf("again: %s", out)
	}
	if out := must(t, "store", "release", dir); !strings.Contains(out, made.DiskID) {
		t.Errorf("released: %s", out)
	}
	full := t.TempDir()
	if _, errs, status := graven(t, nil, "store", "release", full); status != ui.ExitFailed || !strings.Contains(errs, full+" is no disk of an agent") {
		t.Errorf("release a folder: %d, %s", status, errs)
	}
	if err := os.WriteFile(filepath.Join(full, "photo.jpg"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"photo.jpg": {full}, "create it": {filepath.Join(full, "missing")}, "DIR is missing": {},
	} {
		if _, errs, status := graven(t, nil, append([]string{"store", "format"}, args...)...); status == ui.ExitOK || !strings.Contains(errs, want) {
			t.Errorf("%q: exit status %d, %s; want %q", args, status, errs, want)
		}
	}
}

// Each agent of a development cluster has a store disk of its own, and a new one if the cluster begins anew.
func TestDevHasStoreDisks(t *testing.T) {
	skipShort(t)
	dir := t.TempDir()
	for range 2 {
		if err := startDev(t, dir, "--daemons", "2", "--pool-size", smallPool, "--media", "volatile").stop(); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"d1", "d2"} {
			if err := copies.Examine(filepath.Join(dir, id, "store"), copies.Options{Daemon: "another"}); !errors.Is(err, copies.ErrOtherDaemon) {
				t.Errorf("%s has not used its disk: %v", id, err)
			}
		}
	}
}
