package volumes

import (
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// A clone that was made by REST from an idle volume waits for its snapshot. No command takes that away.
func TestWaitingCloneKeepsItsSnapshot(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	api, err := openapi.NewClientWithResponses(c.API)
	if err != nil {
		t.Fatal(err)
	}
	volume := func(args ...string) string {
		t.Helper()
		return e2e.Must(t, append([]string{"volume", "--api", c.API}, args...)...)
	}
	clone := func(name, snapshot string) {
		t.Helper()
		r := openapi.CreateVolumeRequest{Name: name, From: &openapi.SnapshotOf{Volume: "v1", Snapshot: snapshot}, LogCapacityBytes: 64 << 20}
		if _, err := apicall.Checked(api.CreateVolumeWithResponse(t.Context(), nil, r, apicall.AsStep)); err != nil {
			t.Fatal(err)
		}
	}
	image, other, want := filepath.Join(t.TempDir(), "disk.raw"), filepath.Join(t.TempDir(), "other.raw"), e2e.RandomBytes(1, 1<<20)
	e2e.WriteFile(t, image, string(want))
	e2e.WriteFile(t, other, string(e2e.RandomBytes(2, 1<<20)))
	isWhole := func(name string) {
		t.Helper()
		volume("snapshot", "create", name+"@now")
		e2e.Compare(t, []byte(volume("export", name+"@now", "--format", "raw")), want)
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
	volume("snapshot", "rm", "v1@tuesday")
	isWhole("c2")
}
