package volumes

import (
	"path/filepath"
	"regexp"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// Not parallel: other tests would leave the gateway less than a core.
func TestSaturatedGatewayTakesMoreCores(t *testing.T) {
	if testing.Short() || runtime.NumCPU() < 2 {
		t.Skip("runs a cluster of processes on two cores")
	}
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "16MiB", "--api", c.API)
	gateway := e2e.StartProgram(t, nil, "env", "-u", "GOMAXPROCS", "GODEBUG=schedtrace=50",
		"graven", "volume", "serve", "v1", "--api", c.API, "--socket", filepath.Join(t.TempDir(), "v1"), "-o", "json")
	uri := gateway.Await(t, `"uri": "(.*)"`)[1]
	trace := regexp.MustCompile(`gomaxprocs=(\d+)`)
	hasOne := func() bool {
		all := trace.FindAllStringSubmatch(gateway.Stderr(), -1)
		return all[len(all)-1][1] == "1"
	}
	await.Until(t, "the quiet gateway has one processor", hasOne)

	e2e.Output(t, "qemu-io", "-f", "raw", "-c", "write 0 16M", uri)
	load := e2e.StartProgram(t, nil, disk.Tool(t, "qemu-img"), "bench", "-f", "raw", "-c", "100000000", "-d", "16", "-s", "1M", uri)
	for saturated, tries := 0, 0; hasOne(); tries++ {
		if busyShare(t, gateway.PID()) > 0.9 {
			saturated++
		}
		if saturated > 4 {
			t.Fatal("the saturated gateway still has one processor")
		}
		if tries > 20 {
			t.Skip("other programs leave the gateway less than a core")
		}
	}
	load.Send(t, syscall.SIGKILL)
	await.Until(t, "it has one again", hasOne)
}

// busyShare returns how many cores a process uses in the next half second.
func busyShare(t *testing.T, pid int) float64 {
	t.Helper()
	used := func() time.Duration {
		var ts unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &ts); err != nil { // the ID that clock_getcpuclockid(3) returns
			t.Fatal(err)
		}
		return time.Duration(ts.Nano())
	}
	begun, before := time.Now(), used()
	<-time.After(500 * time.Millisecond)
	return float64(used()-before) / float64(time.Since(begun))
}
