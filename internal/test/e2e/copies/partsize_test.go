package copies

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/test/e2e"
)

var partBench = flag.Bool("partbench", false, "compare the speed of a volume with one part and with 64 parts")

// setPartSize restarts the servers.
func (h *spreadSite) setPartSize(size string) {
	h.T.Helper()
	for _, srv := range h.Servers() {
		h.OK(srv.Stop())
		srv.AddArgs("--part-size", size)
		h.OK(srv.Start())
		h.OK(srv.Ready(h.Ctx()))
	}
	h.Until("the disks are back", func() bool { return len(h.Disks()) == len(h.Agents()) })
}

func TestVolumeReturnsToOnePart(t *testing.T) {
	h := newSpreadSiteOfFormat2(t, 0.1)
	h.write()
	h.awaitHealthy()
	h.EndGateway()
	h.setPartSize("16TiB")
	for _, store := range []string{t.TempDir(), "cluster://"} {
		h.Graven("volume", "move", "v1", "--store", store)
	}
	h.Program = e2e.ReleasedProgram(t, e2e.BeforeJobs)
	h.Serve()
	h.verify()
}

// TestSpeedOfParts measures the table "Many parts" in docs/reference/benchmarks.md.
func TestSpeedOfParts(t *testing.T) {
	if !*partBench {
		t.Skip("needs -partbench")
	}
	h := newEmptySpreadSite(t, e2e.LongLease, 1024)
	for range 6 {
		h.addHostWith(8192)
	}
	h.Graven("operator", "limits", "--max-imbalance", "100")
	h.Program = filepath.Join(t.TempDir(), "remote") // a gateway that can't see the agents' folders; it needs root
	h.OK(os.WriteFile(h.Program, fmt.Appendf(nil, "#!/bin/sh\nexec unshare -m sh -c 'mount -t tmpfs none %s && exec graven \"$@\"' - \"$@\"\n", h.Dir()), 0o700))
	for range 3 {
		for _, c := range []struct {
			size  string
			least int
		}{{"16TiB", 0}, {"14MiB", 60}} { // about 64 parts
			h.setPartSize(c.size)
			h.Graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "128MiB")
			h.Serve()
			h.fio("--do_verify=0", "--rate=48m")
			h.EndGateway()
			parts := len(h.volume().Parts)
			if parts < c.least {
				t.Errorf("only %d parts", parts)
			}
			begun, uri := time.Now(), "nbd+unix:///?socket="+h.Socket
			h.Serve()
			h.fio("--verify_only", "--size=256k")
			t.Logf("%d parts: first read after %v; IOPS %.0f", max(1, parts), time.Since(begun), []float64{
				e2e.IOPS(t, uri, "randread", "4k", 1), e2e.IOPS(t, uri, "randread", "4k", 16), e2e.IOPS(t, uri, "read", "1m", 4), e2e.IOPS(t, uri, "randwrite", "4k", 16), e2e.IOPS(t, uri, "write", "1m", 4),
			})
			h.EndGateway()
			h.Graven("volume", "rm", "v1", "--yes")
		}
	}
}
