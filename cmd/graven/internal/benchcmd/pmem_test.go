package benchcmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/test/e2e"
)

// fakeLibPMem is a program that says what pmem_baseline says.
func fakeLibPMem(t *testing.T, script string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "pmem_baseline"), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestBenchPMemEndToEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a benchmark")
	}
	t.Parallel()
	dir, pmemDir := t.TempDir(), t.TempDir()
	out := mustBench(t, "pmem", "--ring", "4MiB", "--open-ring", "4MiB", "--appenders", "3", "--duration", "5ms", "--rounds", "2",
		"--dir", dir, "--pmem-dir", pmemDir, "--baseline", fakeLibPMem(t, `echo "$4 $5 1000.5"`), "-o", "json")
	r := &bench.PMemResult{}
	if err := json.Unmarshal([]byte(out), r); err != nil {
		t.Fatalf("%v in:\n%s", err, out)
	}
	const onEach, onVolatile, onFile = 6, 1, 4
	if len(r.Items) != 3*onEach+onVolatile+onFile || r.Rounds != 2 || r.CPUs < 1 || r.Ring != 4<<20 {
		t.Fatalf("result:\n%s", out)
	}
	for _, i := range r.Items {
		name := fmt.Sprint(i.Media, " ", i.What, " ", i.Size)
		if i.Graven == nil || i.Graven.Rate <= 0 || i.Graven.Time <= 0 || i.Graven.Bytes <= 0 {
			t.Errorf("%s: %+v", name, i.Graven)
		}
		if (i.Scale > 0) != (i.Appenders > 1) {
			t.Errorf("%s: %v times one appender", name, i.Scale)
		}
		if i.Beside == "fio" && i.Missing != "" { // it need not be installed
			continue
		}
		if i.Missing != "" || i.Baseline == nil || i.Ratio == nil || i.Ratio.Rate <= 0 || i.Ratio.Time <= 0 || i.Ratio.Bytes <= 0 {
			t.Errorf("%s beside %s: %+v, ratio %+v, missing %q", name, i.Beside, i.Baseline, i.Ratio, i.Missing)
		}
		if i.Beside == "libpmem" && math.Abs(i.Baseline.Time-1000.5e-9) > 1e-12 {
			t.Errorf("%s: libpmem takes %v s, said 1000.5 ns", name, i.Baseline.Time)
		}
	}
	checkEmpty(t, dir)
	checkEmpty(t, pmemDir)
}

func TestBenchPMemSaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	out := mustBench(t, "pmem", "--ring", "4MiB", "--open-ring", "4MiB", "--duration", "1ms", "--rounds", "1", "--media", "volatile",
		"--dir", t.TempDir(), "--pmem-dir", t.TempDir(), "--baseline", t.TempDir())
	for _, want := range []string{"missing: no pmem_baseline in ", "run make bench-baseline", "4 MiB rings", "volatile  append", "volatile  scan", "volatile  open", "graven/crc32c"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
}

func TestBenchPMemBaselineFails(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]string{
		"echo cannot map >&2; exit 1": "pmem_baseline: exit status 1: cannot map",
		"echo append 64":              `wrote "append 64\n", want append 64 and nanoseconds`,
		"echo copy 64 100":            "want append 64",
	} {
		var out, errs bytes.Buffer
		dir, pmemDir := t.TempDir(), t.TempDir()
		status := cmdtest.Command(New).Run(t.Context(), []string{
			"bench", "pmem", "--ring", "4MiB", "--open-ring", "4MiB", "--duration", "1ms", "--media", "volatile",
			"--dir", dir, "--pmem-dir", pmemDir, "--baseline", fakeLibPMem(t, script),
		}, ui.Streams{Out: &out, Err: &errs})
		if status != ui.ExitFailed || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: exit status %d, said %q, want %q", script, status, errs.String(), want)
		}
		checkEmpty(t, dir)
		checkEmpty(t, pmemDir)
	}
}

func TestBenchPMemInterrupted(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a benchmark")
	}
	t.Parallel()
	dir, pmemDir := t.TempDir(), t.TempDir()
	p := e2e.Start(t, nil, "bench", "pmem", "--ring", "4MiB", "--open-ring", "4MiB", "--appenders", "2", "--duration", "1ms", "--rounds", "1000", "--dir", dir, "--pmem-dir", pmemDir)
	p.Await(t, `round 1 of 1000 done`)
	p.Send(t, syscall.SIGINT)
	if status := p.Exit(t); status != ui.ExitFailed || !strings.Contains(p.Stderr(), "interrupted") {
		t.Errorf("exit status %d:\n%s", status, p.Stderr())
	}
	checkEmpty(t, dir)
	checkEmpty(t, pmemDir)
}
