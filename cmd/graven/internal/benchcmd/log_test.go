package benchcmd

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/test/e2e"
)

// benchPatience bounds a whole benchmark. That is dozens of steps, many of which start a program,
// so a busy machine needs longer than the patience for one step.
const benchPatience = 5 * e2e.Patience

// mustBench runs `graven bench`, which has to succeed, and returns its result.
func mustBench(t *testing.T, args ...string) string {
	t.Helper()
	p := e2e.Start(t, nil, append([]string{"bench"}, args...)...)
	if status := p.ExitWithin(t, benchPatience); status != 0 {
		t.Fatalf("%s: exit status %d\n%s%s", p.Name, status, p.Stdout(), p.Stderr())
	}
	return p.Stdout()
}

func TestBenchLogEndToEnd(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	out := mustBench(t, "log", "--duration", "100ms", "--rounds", "1", "--depth", "1,4", "--dir", dir, "-o", "json")
	r := decodeBench(t, out)
	if r.Block != 4096 || r.Replicas != 3 || r.Ack != 2 || r.CPUs < 1 || len(r.Items) != 4 {
		t.Fatalf("result:\n%s", out)
	}
	for _, i := range r.Items {
		checkFigure(t, i, "log", i.Log)
		checkFigure(t, i, "fabric", i.Fabric)
		if i.Ratio == nil || i.Ratio.Rate <= 0 || i.Ratio.P50 <= 0 || i.Ratio.P99 <= 0 || i.Ratio.CPU <= 0 {
			t.Errorf("media %s depth %d: ratio %+v", i.Media, i.Depth, i.Ratio)
		}
	}
	checkEmpty(t, dir)
}

func TestBenchFabricEndToEnd(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out := mustBench(t, "fabric", "--duration", "20ms", "--rounds", "2", "--depth", "3", "--block", "100000",
		"--replicas", "2", "--ack", "2", "--dir", dir)
	for _, want := range []string{"97.7 KiB blocks, 2 replicas, 2 acknowledge", "volatile  3", "file      3"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
	checkEmpty(t, dir)
}

// TestBenchOnRunningCluster also shows that the log is gone afterwards.
func TestBenchOnRunningCluster(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "3", "--media", "volatile")
	out := mustBench(t, "log", "--api", c.API, "--duration", "50ms", "--rounds", "1", "--depth", "2", "--media", "volatile", "-o", "json")
	r := decodeBench(t, out)
	if len(r.Items) != 1 || r.Items[0].Log == nil || r.Items[0].Log.Rate <= 0 || r.Items[0].Log.CPU != 0 {
		t.Errorf("result:\n%s", out)
	}
	if out := e2e.Must(t, "log", "ls", "--api", c.API, "-o", "json"); len(e2e.Decoded[openapi.LogList](t, out).Items) > 0 {
		t.Errorf("the log is still there:\n%s", out)
	}
}

func TestBenchInterrupted(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	p := e2e.Start(t, nil, "bench", "log", "--duration", "50ms", "--rounds", "1000", "--media", "file", "--dir", dir)
	p.Await(t, `round 1 of 1000 done`)
	p.Send(t, syscall.SIGINT)
	if status := p.Exit(t); status != ui.ExitFailed {
		t.Errorf("exit status %d:\n%s", status, p.Stderr())
	}
	if !strings.Contains(p.Stderr(), "interrupted") {
		t.Errorf("stderr:\n%s", p.Stderr())
	}
	checkEmpty(t, dir)
}

func decodeBench(t *testing.T, out string) *bench.Result {
	t.Helper()
	r := &bench.Result{}
	if err := json.Unmarshal([]byte(out), r); err != nil {
		t.Fatalf("%v in:\n%s", err, out)
	}
	return r
}

func checkFigure(t *testing.T, i *bench.Item, name string, f *bench.Figure) {
	t.Helper()
	if f == nil || f.Rate <= 0 || f.P50 <= 0 || f.P99 < f.P50 || f.CPU <= 0 {
		t.Errorf("media %s depth %d: %s %+v", i.Media, i.Depth, name, f)
	}
}

func checkEmpty(t *testing.T, dir string) {
	t.Helper()
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 {
		t.Errorf("left in the folder: %v (%v)", left, err)
	}
}

// BenchmarkLog appends 4 KiB records to a log with three replicas, two
// acknowledging, in processes of their own. The figures are for benchstat;
// `graven bench log` sets them in relation to what the machine gives.
func BenchmarkLog(b *testing.B) {
	e2e.Install(b)
	self, err := exec.LookPath("graven")
	if err != nil {
		b.Fatal(err)
	}
	host, err := Host(&ui.App{Streams: ui.Streams{Err: os.Stderr}}, ui.TransportFlags{Via: string(verbs.Auto)})
	if err != nil {
		b.Fatal(err)
	}
	host.Program = func(args ...string) *exec.Cmd { return exec.Command(self, args...) }
	depths := []int{1, 32}
	for _, media := range []string{agent.MediaVolatile, agent.MediaFile} {
		b.Run("media="+media, func(b *testing.B) {
			s, err := bench.StartLog(b.Context(), bench.Options{
				Host: host, Media: []string{media}, Depths: depths, Block: 4 << 10, Replicas: 3, Ack: 2, Dir: b.TempDir(),
			})
			if err != nil {
				b.Fatal(err)
			}
			defer s.Close()
			for _, depth := range depths {
				b.Run(fmt.Sprintf("depth=%d", depth), func(b *testing.B) { benchLane(b, s, depth) })
			}
		})
	}
}

func benchLane(b *testing.B, s *bench.Subject, depth int) {
	b.SetBytes(4 << 10)
	b.ReportAllocs()
	b.ResetTimer()
	m, err := s.Measure(b.Context(), depth, time.Hour, b.N)
	b.StopTimer()
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(m.CPU.Nanoseconds())/float64(b.N), "cpu-ns/op")
	b.ReportMetric(float64(m.Latency.Quantile(0.50).Nanoseconds()), "p50-ns")
	b.ReportMetric(float64(m.Latency.Quantile(0.99).Nanoseconds()), "p99-ns")
}

func TestBenchFailoverEndToEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a benchmark")
	}
	t.Parallel()
	dir := t.TempDir()
	out := mustBench(t, "failover", "--capacity", "4MiB", "--media", "volatile", "--rounds", "2", "--dir", dir, "-o", "json")
	var r bench.FailoverResult
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Items) != 1 {
		t.Fatalf("%v:\n%s", err, out)
	}
	i := r.Items[0]
	phases := []float64{i.Grant, i.Recover, i.Load, i.Align, i.Append}
	for n, p := range phases {
		if p <= 0 || p > i.Total {
			t.Errorf("phase %d took %v s of %v", n, p, i.Total)
		}
	}
	checkEmpty(t, dir)
}
