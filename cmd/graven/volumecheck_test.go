package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// `volume check` names a damaged object and its place, while the volume is served, and is content when the object is whole again.
func TestVolumeCheck(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	store := t.TempDir()
	must(t, "volume", "create", "v1", "--size", "64MiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	s := c.serveVolume(t, "v1")
	s.must("write -P 1 0 20M")
	s.stop()
	s = c.serveVolume(t, "v1")
	must(t, "volume", "check", "v1", "--api", c.api)
	segments, err := filepath.Glob(filepath.Join(store, "*", "s", "*"))
	if err != nil || len(segments) == 0 {
		t.Fatalf("%v, %v", segments, err)
	}
	whole, err := os.ReadFile(segments[0])
	if err != nil {
		t.Fatal(err)
	}
	spoiled := append([]byte(nil), whole...)
	spoiled[len(spoiled)-10] ^= 1
	if err := os.WriteFile(segments[0], spoiled, 0o600); err != nil {
		t.Fatal(err)
	}
	out, errs, status := graven(t, nil, "volume", "check", "v1", "--api", c.api)
	if status != 1 || !strings.Contains(out, filepath.Base(segments[0])) || !strings.Contains(errs, segments[0]) {
		t.Errorf("a damaged object: exit status %d\n%s%s", status, out, errs)
	}
	if err := os.WriteFile(segments[0], whole, 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, "volume", "check", "v1", "--api", c.api)
	s.stop()
}
