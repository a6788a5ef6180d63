package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
)

// A gateway whose newest checkpoint is lost must not be stopped. That of an old snapshot does not matter to it.
func TestDamagedHint(t *testing.T) {
	t.Parallel()
	v := &openapi.Volume{Name: "v1", State: openapi.VolumeServed, Report: &openapi.VolumeReport{Checkpoint: "2-1-a"}}
	for object, want := range map[string]string{"id/c/2-1-a": "don't stop", "id/d/2-1-a": "don't stop", "id/c/1-1-a": "put them back", "id/s/2-1-a": "put them back"} {
		if hint := hintFor("", damagedHint(v, []damagedObject{{Object: object, Place: "/" + object}})); !strings.Contains(hint, want) || !strings.Contains(hint, "/"+object) {
			t.Errorf("%s: %s; want %s", object, hint, want)
		}
	}
}

// A segment that is missing before a later one is damage only if the log has nothing that the store lacks.
func TestJudgeGaps(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		state    openapi.VolumeState
		unstored int64
		damaged  int
	}{{openapi.VolumeIdle, 0, 1}, {openapi.VolumeIdle, 1, 0}, {openapi.VolumeServed, 0, 0}} {
		var said strings.Builder
		a, found := &app{streams: streams{err: &said}}, &volume.Checked{Gaps: []volume.Damage{{Object: "id/s/1"}}}
		a.judgeGaps(&openapi.Volume{State: c.state, Stores: []openapi.VolumeStore{{}}, Report: &openapi.VolumeReport{UnstoredBytes: c.unstored}}, found)
		if len(found.Damaged) != c.damaged || strings.Contains(said.String(), "id/s/1") != (c.damaged == 0) {
			t.Errorf("%+v: %+v, %s", c, found, &said)
		}
	}
}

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
