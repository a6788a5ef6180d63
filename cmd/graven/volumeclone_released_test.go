package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// A gateway of a release before clones knows neither snapshots nor clones. It ends with one line, and changes nothing.
func TestClonesBesideReleased(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, beforeClones)
	c := volumeCluster(t)
	refused := func(name, want string) {
		t.Helper()
		p := startProgram(t, nil, old, "volume", "serve", name, "--log-level", "warn", "--socket", filepath.Join(t.TempDir(), name), "--api", c.api)
		p.await(t, "(?m)^error: .*\n|is ready")
		_, said, _ := strings.Cut(strings.TrimSpace(p.stderr()), "error: ") // before that, it warns of the variables of `make test-all`
		said, _, _ = strings.Cut(said, "\nhint: ")
		if !strings.Contains(said, want) || strings.Contains(said, "\n") {
			t.Fatalf("the older release on %s:\n%s\nwant one line with %q", name, said, want)
		}
		if status := p.exit(t); status == exitOK {
			t.Errorf("the older release on %s: exit status %d", name, status)
		}
	}
	must(t, "volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", t.TempDir(), "--api", c.api)
	s := c.serveVolume(t, "v1")
	s.must("write -P 1 0 8M")
	must(t, "volume", "snapshot", "create", "v1@monday", "--api", c.api)
	s.stop()
	refused("v1", "newer version")

	api, err := openapi.NewClientWithResponses(c.api)
	if err != nil {
		t.Fatal(err)
	}
	r := openapi.CreateVolumeRequest{Name: "v2", From: &openapi.SnapshotOf{Volume: "v1", Snapshot: "monday"}, LogCapacityBytes: 64 << 20}
	if _, err := apicall.Checked(api.CreateVolumeWithResponse(t.Context(), nil, r)); err != nil {
		t.Fatal(err)
	}
	refused("v2", "is a clone") // its log is empty, like that of a new disk
	s = c.serveVolume(t, "v2")
	s.must("read -P 1 0 8M", "discard 0 32M")
	s.stop()
	refused("v2", "is a clone")
	s = c.serveVolume(t, "v1")
	s.must("read -P 1 0 8M")
	s.stop()
}
