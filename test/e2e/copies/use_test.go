package copies

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// All that can be done with a volume works on the daemons' disks, also with certificates.
func TestVolumeCopiesInUse(t *testing.T) {
	e2e.Long(t)
	for name, args := range map[string][]string{"without certificates": nil, "with certificates": {"--tls"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := e2e.StartDev(t, t.TempDir(), append([]string{"--pool-size", "512MiB"}, args...)...)
			as := []string{"--api", c.API}
			if len(args) > 0 {
				as = c.As("admin")
			}
			run := func(args ...string) string { return e2e.Must(t, append(args, as...)...) }
			image, out := filepath.Join(t.TempDir(), "image"), filepath.Join(t.TempDir(), "out")
			content := e2e.RandomBytes(2, 24<<20)
			if err := os.WriteFile(image, content, 0o600); err != nil {
				t.Fatal(err)
			}
			exported := func(volume string, want []byte) {
				t.Helper()
				run("volume", "snapshot", "create", volume+"@now")
				run("volume", "export", volume+"@now", "--format", "raw", "--out", out)
				got, err := os.ReadFile(out)
				if err != nil {
					t.Fatal(err)
				}
				e2e.Compare(t, got, want)
				run("volume", "snapshot", "rm", volume+"@now")
				if err := os.Remove(out); err != nil {
					t.Fatal(err)
				}
			}
			run("volume", "create", "v1", "--size", "24MiB", "--capacity", "64MiB", "--store", "cluster://")
			run("volume", "import", "v1", image)
			run("volume", "snapshot", "create", "v1@s")
			run("volume", "create", "v2", "--from", "v1@s", "--capacity", "64MiB")
			run("volume", "resize", "v2", "32MiB")
			run("volume", "check", "v1")
			run("volume", "check", "v2")
			exported("v1", content)
			run("volume", "rm", "v1", "--snapshots", "--yes")
			exported("v2", append(content, make([]byte, 8<<20)...))
			run("volume", "create", "v3", "--from", image, "--store", "cluster://", "--capacity", "64MiB")
			exported("v3", content)
			if len(args) > 0 { // no gateway serves it, so an agent has to, with the rights of a daemon
				var v3 openapi.Volume
				if err := json.Unmarshal([]byte(run("volume", "show", "v3", "-o", "json")), &v3); err != nil {
					t.Fatal(err)
				}
				run("daemon", "drain", v3.Copies[0].DaemonID)
				await.Within(t, e2e.TendPatience, func() string { return "a copy stays on a drained disk: " + run("volume", "show", "v3") }, func() bool {
					return !strings.Contains(run("volume", "show", "v3", "-o", "json"), v3.Copies[0].CopyID)
				})
			}
			run("volume", "recover", "v3", "--yes")
			exported("v3", content)
			run("volume", "rm", "v2", "--snapshots", "--yes")
			run("volume", "rm", "v3", "--yes")
			await.Until(t, func() string { return "copies of deleted volumes are left" }, func() bool {
				left, err := filepath.Glob(filepath.Join(c.Data, "*", "store", "copies", "*"))
				return err == nil && len(left) == 0
			})
		})
	}
}

// A deletion waits for an agent that has opened the volume to repair it.
func TestVolumeRmWaitsForAgent(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "1MiB", "--capacity", "64MiB", "--api", c.API)
	api, err := openapi.NewClientWithResponses(c.API)
	if err != nil {
		t.Fatal(err)
	}
	log := c.Volume("v1").Log.LogID
	r := openapi.OpenLogRequest{Writer: openapi.WriterInfo{Host: "h1"}, Volume: true, Recovering: true, LeaseTTLSeconds: 600}
	r.ClientLevel = release.ClientLevel
	opened, err := apicall.Checked(api.OpenLogWithResponse(t.Context(), log, nil, r))
	if err != nil {
		t.Fatal(err)
	}
	rm := e2e.Start(t, nil, "volume", "rm", "v1", "--yes", "--api", c.API)
	rm.Await(t, "an agent repairs volume v1; waiting")
	w := opened.JSON200
	if _, err := apicall.Checked(api.CloseLogWithResponse(t.Context(), log, openapi.WriterRequest{WriterID: w.WriterID, Epoch: w.Epoch, Nonce: w.Nonce})); err != nil {
		t.Fatal(err)
	}
	if status := rm.Exit(t); status != e2e.ExitOK {
		t.Errorf("exit status %d: %s", status, rm.Stderr())
	}
}
