package benchcmd

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

func TestBenchVolumeEndToEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a benchmark")
	}
	t.Parallel()
	benchVolumeIn(t, bench.StoreFolder)
}

func TestBenchVolumeOnStoreDisks(t *testing.T) {
	e2e.Long(t)
	benchVolumeIn(t, bench.StoreCluster, "--store", bench.StoreCluster)
}

func benchVolumeIn(t *testing.T, store string, flags ...string) {
	t.Helper()
	for _, tool := range []string{"fio", "nbdkit", "qemu-img"} {
		disk.Tool(t, tool)
	}
	dir := t.TempDir()
	out := mustBench(t, append([]string{
		"volume", "--media", "volatile", "--duration", "50ms", "--rounds", "1", "--size", "8MiB",
		"--capacity", "64MiB", "--laps", "1",
		"--dir", dir, "-o", "json",
	}, flags...)...)
	r := &bench.VolumeResult{}
	if err := json.Unmarshal([]byte(out), r); err != nil {
		t.Fatalf("%v in:\n%s", err, out)
	}
	if r.Store != store || len(r.Items) != 11 || len(r.Gateways) != 1 || r.Ack != 2 || r.Gateways[0].Memory <= 0 || r.Gateways[0].Open <= 0 {
		t.Fatalf("result:\n%s", out)
	}
	for _, i := range r.Items {
		if len(i.Subjects) < 2 || i.Ratio.Value <= 0 || i.Ratio.Aim <= 0 {
			t.Errorf("%s at depth %d: %+v", i.What, i.Depth, i)
		}
		for _, f := range i.Subjects {
			if f.Rate <= 0 || f.CPU <= 0 || f.P50 > f.P999 || f.P999 > f.Max {
				t.Errorf("%s at depth %d: %+v", i.What, i.Depth, f)
			}
		}
	}
	checkEmpty(t, dir)
	var text bytes.Buffer
	if err := (&ui.App{Streams: ui.Streams{Out: &text}}).ShowTable(func(t *ui.Table) { VolumeRows(t, r) }); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"volume/(log+null)", "write by qemu-img", "uncached read", "sequential write", "nbdkit file", "≥0.8x", "after its SIGKILL"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, text.String())
		}
	}
}

func TestBenchVolumeNamesMissingPrograms(t *testing.T) {
	t.Parallel()
	e2e.Install(t)
	path, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, "bench", "volume")
	cmd.Env = []string{"PATH=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	want := "not installed: fio, nbdkit, qemu-img; on Debian: apt-get install fio nbdkit qemu-utils\n"
	if err == nil || !strings.HasSuffix(string(out), want) || strings.Count(string(out), "\n") != 1 {
		t.Errorf("%v:\n%s", err, out)
	}
}
