package publications

import (
	"flag"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

var publishBench = flag.Bool("publishbench", false, "measure published volumes, for docs/reference/benchmarks.md")

func skipUnlessPublishBench(t *testing.T) {
	t.Helper()
	if !*publishBench {
		t.Skip("needs -publishbench")
	}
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
