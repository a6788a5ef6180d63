package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// A clone that was made by REST from an idle volume waits for its snapshot. No command takes that away, also not one of the release before.
func TestWaitingCloneKeepsItsSnapshot(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, beforeGuard)
	c := volumeCluster(t)
	api, err := openapi.NewClientWithResponses(c.api)
	if err != nil {
		t.Fatal(err)
	}
	volume := func(args ...string) string {
		t.Helper()
		return must(t, append([]string{"volume", "--api", c.api}, args...)...)
	}
	clone := func(name, snapshot string) {
		t.Helper()
		r := openapi.CreateVolumeRequest{Name: name, From: &openapi.SnapshotOf{Volume: "v1", Snapshot: snapshot}, LogCapacityBytes: 64 << 20}
		if _, err := apicall.Checked(api.CreateVolumeWithResponse(t.Context(), nil, r)); err != nil {
			t.Fatal(err)
		}
	}
	image, other, want := filepath.Join(t.TempDir(), "disk.raw"), filepath.Join(t.TempDir(), "other.raw"), randomBytes(1, 1<<20)
	writeFile(t, image, string(want))
	writeFile(t, other, string(randomBytes(2, 1<<20)))
	isWhole := func(name string) {
		t.Helper()
		volume("snapshot", "create", name+"@now")
		compare(t, []byte(volume("export", name+"@now", "--format", "raw")), want)
	}
	volume("create", "v1", "--from", image, "--capacity", "64MiB")
	volume("snapshot", "create", "v1@monday")
	volume("snapshot", "create", "v1@tuesday")

	clone("c1", "monday")
	volume("import", "v1", other, "--yes")
	volume("resize", "v1", "4KiB", "--shrink", "--yes")
	volume("snapshot", "rollback", "v1@tuesday", "--yes")
	volume("snapshot", "rm", "v1@monday")
	isWhole("c1")

	clone("c2", "tuesday")
	p := startProgram(t, nil, old, "volume", "snapshot", "rm", "v1@tuesday", "--api", c.api)
	if p.exit(t) != exitFailed || !strings.Contains(p.stderr(), "`graven volume serve c2`") {
		t.Errorf("the release before deletes the snapshot:\n%s%s", p.stdout(), p.stderr())
	}
	runOf(t, old, "volume", "create", "c3", "--from", "v1@tuesday", "--capacity", "64MiB", "--api", c.api) // it keeps the snapshot for both
	runOf(t, old, "volume", "snapshot", "rm", "v1@tuesday", "--api", c.api)
	isWhole("c2")
}
