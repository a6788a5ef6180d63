package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/release"
)

var partBench = flag.Bool("partbench", false, "compare the speed of a volume with one part and with 64 parts")

// setPartSize restarts the servers.
func (h *spreadSite) setPartSize(size string) {
	h.t.Helper()
	for _, srv := range h.Servers() {
		h.ok(srv.Stop())
		srv.AddArgs("--part-size", size)
		h.ok(srv.Start())
		h.ok(srv.Ready(h.ctx()))
	}
	h.until("the disks are back", func() bool { return len(h.disks()) == len(h.Agents()) })
}

func TestVolumeReturnsToOnePart(t *testing.T) {
	h := newSpreadSite(t, 2, 0.1)
	h.write()
	h.awaitHealthy()
	h.endGateway()
	h.setPartSize("16TiB")
	for _, store := range []string{t.TempDir(), "cluster://"} {
		h.graven("volume", "move", "v1", "--store", store)
	}
	h.program = releasedProgram(t, release.Last().Version)
	h.serve()
	h.verify()
}

// TestSpeedOfParts measures the table "Many parts" in docs/reference/benchmarks.md.
func TestSpeedOfParts(t *testing.T) {
	if !*partBench {
		t.Skip("needs -partbench")
	}
	h := newEmptySpreadSite(t, 1024)
	for range 6 {
		h.addHostWith(8192)
	}
	h.graven("operator", "limits", "--max-imbalance", "100")
	h.program = filepath.Join(t.TempDir(), "remote") // a gateway that can't see the agents' folders; it needs root
	h.ok(os.WriteFile(h.program, fmt.Appendf(nil, "#!/bin/sh\nexec unshare -m sh -c 'mount -t tmpfs none %s && exec graven \"$@\"' - \"$@\"\n", h.Dir()), 0o700))
	for range 3 {
		for _, c := range []struct {
			size  string
			least int
		}{{"16TiB", 0}, {"14MiB", 60}} { // about 64 parts
			h.setPartSize(c.size)
			h.graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "128MiB")
			h.serve()
			h.fio("--do_verify=0", "--rate=48m")
			h.endGateway()
			parts := len(h.volume().Parts)
			if parts < c.least {
				t.Errorf("only %d parts", parts)
			}
			begun, uri := time.Now(), "nbd+unix:///?socket="+h.socket
			h.serve()
			h.fio("--verify_only", "--size=256k")
			t.Logf("%d parts: first read after %v; IOPS %.0f", max(1, parts), time.Since(begun), []float64{
				iops(t, uri, "randread", "4k", 1), iops(t, uri, "randread", "4k", 16), iops(t, uri, "read", "1m", 4), iops(t, uri, "randwrite", "4k", 16), iops(t, uri, "write", "1m", 4),
			})
			h.endGateway()
			h.graven("volume", "rm", "v1", "--yes")
		}
	}
}

// iops measures an NBD export for 2 s.
func iops(t *testing.T, uri, pattern, size string, depth int) float64 {
	t.Helper()
	out := runOf(t, "fio", "--name=speed", "--ioengine=nbd", "--uri="+uri, "--rw="+pattern, "--bs="+size, fmt.Sprint("--iodepth=", depth), "--time_based", "--runtime=2", "--output-format=json")
	job := decoded[struct {
		Jobs []struct{ Read, Write struct{ IOPS float64 } }
	}](t, out[max(0, strings.Index(out, "{")):]).Jobs[0]
	return job.Read.IOPS + job.Write.IOPS
}
