package volumes

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/test/testseed"
)

// diskWriter writes random patterns to a disk with QEMU's block layer, and knows what must be there.
type diskWriter struct {
	t       *testing.T
	qemu    *e2e.Process
	in      io.WriteCloser
	random  *rand.Rand
	want    []byte // the pattern of each sector
	batches atomic.Int64
	stop    chan struct{}
	stopped chan struct{}
}

func newDiskWriter(t *testing.T, h *e2e.VolumeHost, size int, seed uint64) *diskWriter {
	t.Helper()
	r, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	options := strings.Fields(strings.TrimPrefix(h.QEMU, "-blockdev "))[0]
	w := &diskWriter{
		t: t, in: in, random: rand.New(rand.NewPCG(seed, 0)), want: make([]byte, size/nbdload.Sector),
		stop: make(chan struct{}), stopped: make(chan struct{}),
		qemu: e2e.StartProgram(t, r, "qemu-io", "--image-opts", options),
	}
	go w.run()
	t.Cleanup(func() {
		_ = w.qemu.Signal(syscall.SIGKILL)
		w.end()
	})
	return w
}

// run writes one batch after the other until the writer is to end.
func (w *diskWriter) run() {
	defer close(w.stopped)
	defer w.in.Close()
	for prompts := 1; ; {
		for _, line := range w.batch() {
			if !w.prompted(prompts) {
				return
			}
			if _, err := io.WriteString(w.in, line); err != nil {
				return // qemu-io has ended, which its output explains
			}
			prompts++
		}
		if !w.prompted(prompts) {
			return
		}
		w.batches.Add(1)
		select {
		case <-w.stop:
			return
		default:
		}
	}
}

// batch returns writes that run at the same time and a read that follows them. They don't overlap, but they begin and end
// anywhere in a block.
func (w *diskWriter) batch() (lines []string) {
	share := len(w.want) / 16
	for i := range 16 {
		first := i*share + w.random.IntN(share)
		n := 1 + w.random.IntN(min(256, (i+1)*share-first))
		pattern, how := byte(0), "-z"
		if w.random.IntN(8) > 0 {
			pattern = byte(1 + w.random.IntN(255))
			how = fmt.Sprint("-P ", pattern)
		}
		copy(w.want[first:], bytes.Repeat([]byte{pattern}, n))
		lines = append(lines, fmt.Sprintf("aio_write -q %s %d %d\n", how, first*nbdload.Sector, n*nbdload.Sector))
	}
	at := w.random.IntN(len(w.want))
	return append(lines, "aio_flush\n", fmt.Sprintf("read -q -P %d %d %d\n", w.want[at], at*nbdload.Sector, nbdload.Sector))
}

// prompted returns when qemu-io has asked for a command so many times, or false if it has ended.
func (w *diskWriter) prompted(times int) bool {
	for {
		w.qemu.Mu.Lock()
		got, grown := bytes.Count(w.qemu.Out.Bytes(), []byte("qemu-io> ")), w.qemu.Grown
		w.qemu.Mu.Unlock()
		if got >= times {
			return true
		}
		select {
		case <-grown:
		case <-w.qemu.Done():
			return false
		}
	}
}

// more returns when the writer has written some more batches.
func (w *diskWriter) more(n int64) {
	w.t.Helper()
	want := w.batches.Load() + n
	await.Until(w.t, func() string { return "the writer does not go on: " + w.said() },
		func() bool { return w.batches.Load() >= want })
}

// said returns what qemu-io has reported.
func (w *diskWriter) said() string {
	return strings.ReplaceAll(w.qemu.Stdout(), "qemu-io> ", "") + w.qemu.Stderr()
}

func (w *diskWriter) end() {
	select {
	case <-w.stop:
	default:
		close(w.stop)
	}
	<-w.stopped
}

// check ends the writer, and compares the disk with what it has written.
func (w *diskWriter) check(h *e2e.VolumeHost) {
	w.t.Helper()
	w.end()
	status, out := w.qemu.Exit(w.t), w.said()
	if status != 0 || strings.TrimSpace(out) != "" {
		w.t.Fatalf("qemu-io: exit status %d\n%s", status, out)
	}
	got, err := os.ReadFile(h.CopyDisk())
	if err != nil {
		w.t.Fatal(err)
	}
	for i, pattern := range w.want {
		if s := got[i*nbdload.Sector:][:nbdload.Sector]; !bytes.Equal(s, bytes.Repeat([]byte{pattern}, nbdload.Sector)) {
			w.t.Fatalf("sector %d begins with %x, want %#x everywhere", i, s[:16], pattern)
		}
	}
}

var gatewayKills = flag.Int("gatewaykills", 3, "how often TestVolumeSurvives kills the gateway alone; more than 32 in a row need a checkpoint")

// A client of a volume goes on when the gateway is stopped under its writes, and when the gateway, a daemon, the cluster or
// everything is killed, and started again. It gets no error, and nothing is lost.
func TestVolumeSurvives(t *testing.T) {
	e2e.Long(t)
	seed := testseed.New(t)
	const size = 64 << 20
	h := e2e.NewVolumeHost(t, e2e.ShortLease, fmt.Sprint(size))
	w := newDiskWriter(t, h, size, seed)
	w.more(20)
	h.Gateway.Send(t, syscall.SIGTERM)
	if status := h.Gateway.Exit(t); status != 0 {
		t.Fatalf("the gateway ended with %d: %s", status, h.Gateway.Stderr())
	}
	h.Serve()
	w.more(20)
	for range *gatewayKills {
		h.KillGateway()
		h.Serve()
		w.more(20)
	}
	h.RestartAgent()
	w.more(20)
	h.KillCluster()
	h.StartCluster()
	w.more(20)
	h.KillEverything()
	h.StartEverything()
	w.more(20)
	w.check(h)
}

// A gateway that is killed while it waits for the log's replicas does not keep the next one out. A client that connects while
// the next one waits is served once the replicas are there.
func TestVolumeGatewayKilledWhileItOpens(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewVolumeHost(t, e2e.ShortLease, "1GiB")
	h.KillGateway()
	h.Kill("d1")
	h.Kill("d2")
	opens := func() *e2e.Process {
		opening := e2e.Start(t, nil, "volume", "serve", "v1", "--api", h.API, "--socket", h.Socket)
		await.Until(t, func() string { return "the gateway does not open the log: " + opening.Stderr() }, func() bool {
			w := h.Volume("v1").Log.Writer
			return w != nil && int(w.PID) == opening.PID()
		})
		opening.Await(t, "waiting")
		return opening
	}
	opening := opens()
	opening.Send(t, syscall.SIGKILL)
	opening.Exit(t)
	opening = opens()
	client, err := net.Dial("unix", h.Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, id := range []string{"d1", "d2"} {
		_, command := h.Agent(id)
		e2e.Start(t, nil, command...)
	}
	greeting := make([]byte, 8)
	if _, err := io.ReadFull(client, greeting); err != nil || string(greeting) != "NBDMAGIC" {
		t.Errorf("the client that was waiting got %q: %v\n%s", greeting, err, opening.Stderr())
	}
}
