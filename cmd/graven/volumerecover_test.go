package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A volume that can't be opened because of its last segment is recovered as it was before.
func TestVolumeRecover(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	store, socket := t.TempDir(), filepath.Join(t.TempDir(), "v1") // short commands of other tests use the usual socket of v1
	must(t, "volume", "create", "v1", "--size", "64MiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	s := c.serveVolume(t, "v1")
	s.must("write -P 1 0 1M")
	s.stop()
	if _, errs, status := graven(t, nil, "volume", "recover", "v1", "--yes", "--api", c.api); status != 0 || !strings.Contains(errs, "nothing was changed") {
		t.Errorf("a whole volume: %d, %s", status, errs)
	}
	s = c.serveVolume(t, "v1")
	s.must("write -P 2 0 1M")
	s.stop()
	segments, err := filepath.Glob(filepath.Join(store, "*", "s", "*"))
	if err != nil || len(segments) != 2 {
		t.Fatalf("%v, %v", segments, err)
	}
	if err := os.Truncate(segments[1], 5000); err != nil {
		t.Fatal(err)
	}
	if _, errs, status := graven(t, nil, "volume", "serve", "v1", "--socket", socket, "--api", c.api); status != 1 || !strings.Contains(errs, segments[1]) {
		t.Errorf("a damaged segment: %d, %s", status, errs)
	}
	if _, errs, status := graven(t, nil, "volume", "recover", "v1", "--api", c.api); status != 2 || !strings.Contains(errs, "--yes") {
		t.Errorf("without a confirmation: %d, %s", status, errs)
	}
	must(t, "volume", "recover", "v1", "--yes", "--api", c.api)
	if out := must(t, "events", "ls", "--kind", "data-loss-accepted", "--api", c.api); !strings.Contains(out, "recovered from its store") {
		t.Errorf("the journal has:\n%s", out)
	}
	s = c.serveVolume(t, "v1")
	s.must("read -P 1 0 1M", "write -P 3 0 1M", "read -P 3 0 1M")
	s.stop()
}

// A volume is not recovered from a checkpoint that knows nothing of its clone: its next gateway could delete what that one needs.
func TestRecoverSparesClones(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	store, _ := idleVolume(t, c)
	must(t, "volume", "snapshot", "create", "v1@a", "--api", c.api)
	must(t, "volume", "create", "v2", "--from", "v1@a", "--capacity", "64MiB", "--api", c.api)
	v := c.volume("v1")
	for _, kind := range []string{"c", "d"} {
		if err := os.RemoveAll(filepath.Join(store, v.VolumeID, kind, v.Report.Checkpoint)); err != nil {
			t.Fatal(err)
		}
	}
	if _, errs, status := graven(t, nil, "volume", "recover", "v1", "--yes", "--api", c.api); status != exitFailed || !strings.Contains(errs, "its clones need: v2") {
		t.Fatalf("with a clone: %d, %s", status, errs)
	}
	must(t, "volume", "check", "v2", "--api", c.api)
	must(t, "volume", "rm", "v2", "--yes", "--api", c.api)
	must(t, "volume", "recover", "v1", "--yes", "--api", c.api)
}
