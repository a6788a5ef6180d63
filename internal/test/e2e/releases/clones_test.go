package releases

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

// A gateway of a release before clones knows neither snapshots nor clones. It ends with one line, and changes nothing.
func TestClonesBesideReleased(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, e2e.BeforeClones)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	refused := func(name, want string) {
		t.Helper()
		p := e2e.StartProgram(t, nil, old, "volume", "serve", name, "--log-level", "warn", "--socket", filepath.Join(t.TempDir(), name), "--api", c.API)
		p.Await(t, "(?m)^error: .*\n|is ready")
		_, said, _ := strings.Cut(strings.TrimSpace(p.Stderr()), "error: ") // before that, it warns of the variables of `make test-all`
		said, _, _ = strings.Cut(said, "\nhint: ")
		if !strings.Contains(said, want) || strings.Contains(said, "\n") {
			t.Fatalf("the older release on %s:\n%s\nwant one line with %q", name, said, want)
		}
		if status := p.Exit(t); status == e2e.ExitOK {
			t.Errorf("the older release on %s: exit status %d", name, status)
		}
	}
	e2e.Must(t, "volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", t.TempDir(), "--api", c.API)
	s := c.ServeVolume(t, "v1")
	s.Must("write -P 1 0 8M")
	e2e.Must(t, "volume", "snapshot", "create", "v1@monday", "--api", c.API)
	s.Stop()
	refused("v1", "newer version")

	api, err := openapi.NewClientWithResponses(c.API)
	if err != nil {
		t.Fatal(err)
	}
	r := openapi.CreateVolumeRequest{Name: "v2", From: &openapi.SnapshotOf{Volume: "v1", Snapshot: "monday"}, LogCapacityBytes: 64 << 20}
	if _, err := apicall.Checked(api.CreateVolumeWithResponse(t.Context(), nil, r, apicall.AsStep)); err != nil {
		t.Fatal(err)
	}
	refused("v2", "is a clone") // its log is empty, like that of a new disk
	s = c.ServeVolume(t, "v2")
	s.Must("read -P 1 0 8M", "discard 0 32M")
	s.Stop()
	refused("v2", "is a clone")
	s = c.ServeVolume(t, "v1")
	s.Must("read -P 1 0 8M")
	s.Stop()
}
