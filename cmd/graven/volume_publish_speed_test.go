package main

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

	"github.com/gravenio/graven/internal/test/disk"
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
			uris := startDev(t, t.TempDir(), flags...).waysToVolumes(t)
			for _, l := range loads {
				runs := make([][]float64, len(uris))
				for i := range 3 * len(uris) {
					at := i % len(uris)
					runs[at] = append(runs[at], iops(t, uris[at], l.pattern, l.size, l.depth))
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
	runOf(t, disk.Tool(t, "cc"), "-O2", "-o", program, "../../tools/bench/exchange.c")
	port := startProgram(t, nil, program, "serve", "4096").await(t, `(\d+)\n`)[1]
	return strings.Fields(runOf(t, program, "run", "4096", "1", "2000", port))[0]
}

// waysToVolumes returns the URIs of filled volumes.
func (c *cluster) waysToVolumes(t *testing.T) (uris []string) {
	t.Helper()
	as, scheme := []string{"--api", c.api}, "nbd://"
	if c.own.CA != "" {
		as, scheme = c.as("admin"), "nbds://"
		c.offerToLibnbd(t)
	}
	for _, name := range []string{"local", "one", "shared"} {
		must(t, append([]string{"volume", "create", name, "--size", "256MiB"}, as...)...)
	}
	socket := filepath.Join(t.TempDir(), "s")
	start(t, nil, append([]string{"volume", "serve", "local", "--socket", socket}, as...)...).await(t, "Ctrl-C")
	through := func(proxy int, args ...string) string {
		out := must(t, slices.Concat([]string{"volume", "publish", "-o", "json"}, args, as)...)
		return scheme + decoded[openapi.Volume](t, out).Publication.Proxies[proxy].Address + "/" + args[0]
	}
	uris = []string{"nbd+unix:///?socket=" + socket, through(0, "one"), through(1, "one"), through(0, "shared", "--shared")}
	for _, uri := range uris {
		runOf(t, "fio", "--name=fill", "--ioengine=nbd", "--uri="+uri, "--rw=write", "--bs=1m")
	}
	return uris
}

// offerToLibnbd gives fio the admin's certificate. fio allows no files in a URI, and libnbd looks in the home folder only for users other than root.
func (c *cluster) offerToLibnbd(t *testing.T) {
	t.Helper()
	home := t.TempDir()
	dir := filepath.Join(home, ".pki", "libnbd")
	err := errors.Join(os.MkdirAll(dir, 0o700), os.Symlink(c.own.CA, dir+"/ca-cert.pem"), os.Symlink(c.own.Cert, dir+"/client-cert.pem"), os.Symlink(c.own.Key, dir+"/client-key.pem"),
		os.WriteFile(home+"/fio", fmt.Appendf(nil, "#!/bin/sh\nHOME=%s exec unshare --map-user=1 %s \"$@\"\n", home, disk.Tool(t, "fio")), 0o700))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", home+":"+os.Getenv("PATH"))
}

func TestSpeedOfFailover(t *testing.T) {
	skipUnlessPublishBench(t)
	h := newPublishedSite(t)
	h.graven("volume", "publish", "v1")
	commands, in := io.Pipe()
	defer in.Close()
	qemu := startProgram(t, commands, "qemu-io", "--image-opts", "driver=nbd,export=v1,server.type=inet,server.host="+h.ip+",server.port=7403,reconnect-delay=60")
	writes := 0
	write := func(size string) time.Duration {
		begun := time.Now()
		writes++
		_, _ = fmt.Fprintln(in, "write 0", size)
		for ; strings.Count(qemu.stdout(), "wrote") < writes; time.Sleep(time.Millisecond) {
			if time.Since(begun) > patience {
				t.Fatal(qemu.stdout(), qemu.stderr())
			}
		}
		return time.Since(begun)
	}
	for range 3 {
		write("30M")
		a := h.agentOf(h.served(0).Publication.DaemonID)
		h.ok(a.Kill())
		t.Logf("SIGKILL, with a lease of %v: %v", siteTTL, max(write("4k"), write("4k")))
		h.ok(a.Start())
		h.up()
		write("30M")
		v, longest := h.served(0), time.Duration(0)
		h.graven("daemon", "drain", v.Publication.DaemonID)
		for begun := time.Now(); time.Since(begun) < 3*time.Second; {
			longest = max(longest, write("4k"))
		}
		h.served(v.Log.Epoch)
		t.Logf("drain: %v", longest)
		h.graven("daemon", "undrain", v.Publication.DaemonID)
	}
}

func TestMemoryOfIdlePublications(t *testing.T) {
	skipUnlessPublishBench(t)
	c := startDev(t, t.TempDir(), "--daemons", "2", "--pool-size", "8GiB")
	for i := range 50 {
		must(t, "volume", "create", fmt.Sprint("v", i), "--size", "10GiB", "--replicas", "1", "--api", c.api)
		must(t, "volume", "publish", fmt.Sprint("v", i), "--api", c.api)
	}
	time.Sleep(20 * time.Second)
	kib := 0
	for _, v := range decoded[openapi.VolumeList](t, must(t, "volume", "ls", "-o", "json", "--api", c.api)).Items {
		kib += decoded[int](t, runOf(t, "awk", "/^Pss:/ { print $2 }", fmt.Sprintf("/proc/%d/smaps_rollup", v.Log.Writer.PID)))
	}
	if t.Logf("50 gateways take %d MiB", kib>>10); kib > 1536<<10 {
		t.Fail()
	}
}
