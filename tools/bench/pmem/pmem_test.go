package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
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

// small returns the options of a run that takes a moment, and checks afterwards that the run has left no files.
func small(t *testing.T, baseline string, media ...string) PMemOptions {
	t.Helper()
	o := PMemOptions{
		Media: media, Appenders: 3, Ring: 4 << 20, OpenRing: 4 << 20, Rounds: 2, Duration: time.Millisecond,
		Dir: t.TempDir(), PMemDir: t.TempDir(), Durability: "auto", Baseline: fakeLibPMem(t, baseline),
	}
	t.Cleanup(func() {
		for _, dir := range []string{o.Dir, o.PMemDir} {
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("got %v and %v, want an empty folder", left, err)
			}
		}
	})
	return o
}

// No test that writes a program is parallel: a process that another test starts would hold that file open.
func TestEachCaseIsMeasured(t *testing.T) {
	r, err := PMem(t.Context(), small(t, `echo "$4 $5 1000.5"`, mediaPMem, mediaVolatile, mediaFile))
	if err != nil {
		t.Fatal(err)
	}
	const onEach, onVolatile, onFile = 6, 1, 4
	if len(r.Items) != 3*onEach+onVolatile+onFile || r.Rounds != 2 || r.CPUs < 1 || r.Ring != 4<<20 {
		t.Fatalf("result: %+v", r)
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
}

func TestMissingBaselineIsNamed(t *testing.T) {
	var out strings.Builder
	args := fmt.Sprintf("-ring 4 -open-ring 4 -duration 1ms -media volatile -dir %s -pmem-dir %[1]s -baseline %[1]s",
		t.TempDir())
	if err := run(t.Context(), strings.Fields(args), &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"run make bench-baseline", "volatile  append", "volatile  open", "graven/crc32c"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &out)
		}
	}
}

func TestBaselineFails(t *testing.T) {
	for script, want := range map[string]string{
		"echo cannot map >&2; exit 1": "pmem_baseline: exit status 1: cannot map",
		"echo append 64":              `wrote "append 64\n", want append 64 and nanoseconds`,
		"echo copy 64 100":            "want append 64",
	} {
		if _, err := PMem(t.Context(), small(t, script, mediaVolatile)); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
	}
}

func TestFioIsGivenTimeForAWrite(t *testing.T) {
	t.Parallel()
	slow := func(write time.Duration) func(context.Context, time.Duration) (work, error) {
		return patiently(func(_ context.Context, d time.Duration) (work, error) {
			if d < write {
				return work{}, fmt.Errorf("%w: none in %v", errNoWrites, d)
			}
			return work{ops: 1, elapsed: d}, nil
		})
	}
	if w, err := slow(5*time.Millisecond)(t.Context(), time.Millisecond); err != nil || w.elapsed != 8*time.Millisecond {
		t.Errorf("a slow disk: %+v, %v", w, err)
	}
	if _, err := slow(time.Hour)(t.Context(), time.Millisecond); !errors.Is(err, errNoWrites) {
		t.Errorf("a stuck disk: %v", err)
	}
}

func TestParseFio(t *testing.T) {
	t.Parallel()
	w, err := parseFio([]byte("note: both iodepth >= 1\n" + `{"jobs":[{"error":0,"write":{"io_bytes":819200,"total_ios":200,"iops":400.0}}]}`))
	if err != nil || w.ops != 200 || w.bytes != 819200 || w.elapsed != 500*time.Millisecond {
		t.Errorf("%+v, %v", w, err)
	}
	for _, text := range []string{"", "fio: failed", "{", `{"jobs":[]}`, `{"jobs":[{"error":28,"write":{"total_ios":1,"iops":1}}]}`, `{"jobs":[{"write":{"total_ios":0,"iops":0}}]}`} {
		if w, err := parseFio([]byte(text)); err == nil {
			t.Errorf("%q was taken for %+v", text, w)
		}
	}
}
