package publications

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

var publishBench = flag.Bool("publishbench", false, "measure published volumes, for docs/reference/benchmarks.md")

func skipUnlessPublishBench(t *testing.T) {
	t.Helper()
	if !*publishBench {
		t.Skip("needs -publishbench")
	}
}

func TestSpeedOfProxies(t *testing.T) {
	skipUnlessPublishBench(t)
	loads := []struct {
		pattern, size string
		depth         int
	}{{"randread", "4k", 1}, {"randread", "4k", 32}, {"read", "1m", 4}, {"randwrite", "4k", 1}, {"randwrite", "4k", 32}, {"write", "1m", 4}}
	for name, flags := range map[string][]string{"plain": nil, "TLS": {"--tls"}} {
		t.Run(name, func(t *testing.T) {
			uris := waysToVolumes(e2e.StartDev(t, t.TempDir(), flags...), t)
			for _, l := range loads {
				runs := make([][]float64, len(uris))
				for i := range 3 * len(uris) {
					at := i % len(uris)
					runs[at] = append(runs[at], e2e.IOPS(t, uris[at], l.pattern, l.size, l.depth))
					slices.Sort(runs[at])
				}
				t.Logf("%v: IOPS local, by the gateway's agent, by another agent, shared: %.0f", l, runs)
				if l.depth == 1 {
					t.Logf("bare round trips a second: %s", bareRoundTrips(t))
				}
			}
		})
	}
}

// bareRoundTrips returns the rate at which two programs in C exchange 4 KiB and a short answer over TCP.
func bareRoundTrips(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "exchange")
	e2e.Output(t, disk.Tool(t, "cc"), "-O2", "-o", program, e2e.Path("tools/bench/exchange.c"))
	port := e2e.StartProgram(t, nil, program, "serve", "4096").Await(t, `(\d+)\n`)[1]
	return strings.Fields(e2e.Output(t, program, "run", "4096", "1", "2000", port))[0]
}

// waysToVolumes returns the URIs of filled volumes.
func waysToVolumes(c *e2e.Dev, t *testing.T) (uris []string) {
	t.Helper()
	as, scheme := []string{"--api", c.API}, "nbd://"
	if c.Own.CA != "" {
		as, scheme = c.As("admin"), "nbds://"
		offerToLibnbd(c, t)
	}
	for _, name := range []string{"local", "one", "shared"} {
		e2e.Must(t, append([]string{"volume", "create", name, "--size", "256MiB"}, as...)...)
	}
	socket := filepath.Join(t.TempDir(), "s")
	e2e.Start(t, nil, append([]string{"volume", "serve", "local", "--socket", socket}, as...)...).Await(t, "Ctrl-C")
	through := func(proxy int, args ...string) string {
		out := e2e.Must(t, slices.Concat([]string{"volume", "publish", "-o", "json"}, args, as)...)
		return scheme + e2e.Decoded[openapi.Volume](t, out).Publication.Proxies[proxy].Address + "/" + args[0]
	}
	uris = []string{"nbd+unix:///?socket=" + socket, through(0, "one"), through(1, "one"), through(0, "shared", "--shared")}
	for _, uri := range uris {
		e2e.Output(t, "fio", "--name=fill", "--ioengine=nbd", "--uri="+uri, "--rw=write", "--bs=1m")
	}
	return uris
}

// offerToLibnbd gives fio the admin's certificate. fio allows no files in a URI, and libnbd looks in the home folder only for users other than root.
func offerToLibnbd(c *e2e.Dev, t *testing.T) {
	t.Helper()
	home := t.TempDir()
	dir := filepath.Join(home, ".pki", "libnbd")
	err := errors.Join(os.MkdirAll(dir, 0o700), os.Symlink(c.Own.CA, dir+"/ca-cert.pem"), os.Symlink(c.Own.Cert, dir+"/client-cert.pem"), os.Symlink(c.Own.Key, dir+"/client-key.pem"),
		os.WriteFile(home+"/fio", fmt.Appendf(nil, "#!/bin/sh\nHOME=%s exec unshare --map-user=1 %s \"$@\"\n", home, disk.Tool(t, "fio")), 0o700))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", home+":"+os.Getenv("PATH"))
}

func TestSpeedOfFailover(t *testing.T) {
	skipUnlessPublishBench(t)
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "publish", "v1")
	commands, in := io.Pipe()
	defer in.Close()
	qemu := e2e.StartProgram(t, commands, "qemu-io", "--image-opts", "driver=nbd,export=v1,server.type=inet,server.host="+h.IP+",server.port=7403,reconnect-delay=60")
	writes := 0
	write := func(size string) time.Duration {
		begun := time.Now()
		writes++
		_, _ = fmt.Fprintln(in, "write 0", size)
		await.Until(t, func() string { return qemu.Stdout() + qemu.Stderr() }, func() bool { return strings.Count(qemu.Stdout(), "wrote") >= writes })
		return time.Since(begun)
	}
	for range 3 {
		write("30M")
		a := h.Agent(h.Served(0).Publication.DaemonID)
		h.OK(a.Kill())
		t.Logf("SIGKILL, with a lease of %v: %v", e2e.ShortLease, max(write("4k"), write("4k")))
		h.OK(a.Start())
		h.Up()
		write("30M")
		v, longest := h.Served(0), time.Duration(0)
		h.Graven("daemon", "drain", v.Publication.DaemonID)
		for begun := time.Now(); time.Since(begun) < 3*time.Second; {
			longest = max(longest, write("4k"))
		}
		h.Served(v.Log.Epoch)
		t.Logf("drain: %v", longest)
		h.Graven("daemon", "undrain", v.Publication.DaemonID)
	}
}

func TestMemoryOfIdlePublications(t *testing.T) {
	skipUnlessPublishBench(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "2", "--pool-size", "8GiB")
	for i := range 50 {
		e2e.Must(t, "volume", "create", fmt.Sprint("v", i), "--size", "10GiB", "--replicas", "1", "--api", c.API)
		e2e.Must(t, "volume", "publish", fmt.Sprint("v", i), "--api", c.API)
	}
	time.Sleep(20 * time.Second)
	kib := 0
	for _, v := range e2e.Decoded[openapi.VolumeList](t, e2e.Must(t, "volume", "ls", "-o", "json", "--api", c.API)).Items {
		kib += e2e.Decoded[int](t, e2e.Output(t, "awk", "/^Pss:/ { print $2 }", fmt.Sprintf("/proc/%d/smaps_rollup", v.Log.Writer.PID)))
	}
	if t.Logf("50 gateways take %d MiB", kib>>10); kib > 1536<<10 {
		t.Fail()
	}
}
