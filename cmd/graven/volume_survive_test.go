package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/miniotest"
	"github.com/gravenio/graven/internal/test/testseed"
)

// volumeHost is a host with a cluster, a volume and its gateway, all of which can be killed and started again. The
// volume's clients use it as `graven volume serve` says.
type volumeHost struct {
	*cluster
	t       *testing.T
	name    string
	socket  string
	gateway *process
	agent1  *process          // d1, once it was started again
	s3      *miniotest.Server // the store's, if it is on S3
	qemu    string            // QEMU's options for the disk, as a shell reads them
}

func newVolumeHost(t *testing.T, size string, create ...string) *volumeHost {
	t.Helper()
	h := &volumeHost{cluster: volumeCluster(t), t: t, name: "v1", socket: filepath.Join(t.TempDir(), "v1")}
	must(t, append([]string{"volume", "create", "v1", "--size", size, "--log-capacity", "64MiB", "--api", h.api}, create...)...)
	h.serve()
	return h
}

func (h *volumeHost) serve() {
	h.t.Helper()
	h.gateway = start(h.t, nil, "volume", "serve", h.name, "--api", h.api, "--socket", h.socket)
	h.qemu = h.gateway.await(h.t, `(?s)QEMU +(-blockdev .*?-device \S+)\n`)[1]
}

func (h *volumeHost) killGateway() {
	h.t.Helper()
	h.gateway.signal(h.t, syscall.SIGKILL)
	h.gateway.exit(h.t)
}

// restartAgent kills a daemon and starts it again.
func (h *volumeHost) restartAgent() {
	h.t.Helper()
	pid, command := h.agent("d1")
	h.kill("d1")
	await.Until(h.t, func() string { return "d1 was killed and still has its pool" }, func() bool {
		return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
	})
	h.agent1 = start(h.t, nil, command...)
}

// killCluster kills all daemons, the API server and etcd.
func (h *volumeHost) killCluster() {
	h.t.Helper()
	if h.agent1 != nil {
		h.agent1.signal(h.t, syscall.SIGKILL)
		h.agent1.exit(h.t)
		h.agent1 = nil
	}
	h.killAll("d1", "d2", "d3")
}

// startCluster starts what killCluster has killed. The API has its old address, the daemons have new ones.
func (h *volumeHost) startCluster() {
	h.t.Helper()
	h.cluster = startDev(h.t, h.data, "--pool-size", "512MiB", "--ttl", "2s", "--api", strings.TrimPrefix(h.api, "http://"))
}

// killEverything kills the gateway and the cluster, as a power cut of all hosts does. What the kernel has in its page cache
// stays.
func (h *volumeHost) killEverything() {
	h.t.Helper()
	h.gateway.signal(h.t, syscall.SIGKILL)
	h.killCluster()
	h.gateway.exit(h.t)
	if h.s3 != nil {
		h.s3.Stop(h.t)
	}
}

func (h *volumeHost) startEverything() {
	h.t.Helper()
	if h.s3 != nil {
		h.s3.Restart(h.t)
	}
	h.startCluster()
	h.serve()
}

// copyDisk returns the disk's content.
func (h *volumeHost) copyDisk() string {
	h.t.Helper()
	uri := h.gateway.await(h.t, `nbdcopy '?(nbd[^ ']+)`)[1]
	path := filepath.Join(h.t.TempDir(), "copy")
	if out, err := exec.Command("qemu-img", "convert", "-f", "raw", "-O", "raw", uri, path).CombinedOutput(); err != nil {
		h.t.Fatalf("copy the disk: %v\n%s", err, out)
	}
	return path
}

// diskWriter writes random patterns to a disk with QEMU's block layer, and knows what must be there.
type diskWriter struct {
	t       *testing.T
	qemu    *process
	in      io.WriteCloser
	random  *rand.Rand
	want    []byte // the pattern of each sector
	batches atomic.Int64
	stop    chan struct{}
	stopped chan struct{}
}

const sector = 512

func newDiskWriter(t *testing.T, h *volumeHost, size int, seed uint64) *diskWriter {
	t.Helper()
	r, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	options := strings.Fields(strings.TrimPrefix(h.qemu, "-blockdev "))[0]
	w := &diskWriter{
		t: t, in: in, random: rand.New(rand.NewPCG(seed, 0)), want: make([]byte, size/sector),
		stop: make(chan struct{}), stopped: make(chan struct{}),
		qemu: startProgram(t, r, "qemu-io", "--image-opts", options),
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
		lines = append(lines, fmt.Sprintf("aio_write -q %s %d %d\n", how, first*sector, n*sector))
	}
	at := w.random.IntN(len(w.want))
	return append(lines, "aio_flush\n", fmt.Sprintf("read -q -P %d %d %d\n", w.want[at], at*sector, sector))
}

// prompted returns when qemu-io has asked for a command so many times, or false if it has ended.
func (w *diskWriter) prompted(times int) bool {
	for {
		w.qemu.mu.Lock()
		got, grown := bytes.Count(w.qemu.out.Bytes(), []byte("qemu-io> ")), w.qemu.grown
		w.qemu.mu.Unlock()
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
	return strings.ReplaceAll(w.qemu.stdout(), "qemu-io> ", "") + w.qemu.stderr()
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
func (w *diskWriter) check(h *volumeHost) {
	w.t.Helper()
	w.end()
	status, out := w.qemu.exit(w.t), w.said()
	if status != 0 || strings.TrimSpace(out) != "" {
		w.t.Fatalf("qemu-io: exit status %d\n%s", status, out)
	}
	got, err := os.ReadFile(h.copyDisk())
	if err != nil {
		w.t.Fatal(err)
	}
	for i, pattern := range w.want {
		if s := got[i*sector:][:sector]; !bytes.Equal(s, bytes.Repeat([]byte{pattern}, sector)) {
			w.t.Fatalf("sector %d begins with %x, want %#x everywhere", i, s[:16], pattern)
		}
	}
}

var gatewayKills = flag.Int("gatewaykills", 3, "how often TestVolumeSurvives kills the gateway alone; more than 32 in a row need a checkpoint")

// A client of a volume goes on when the gateway is stopped under its writes, and when the gateway, a daemon, the cluster or
// everything is killed, and started again. It gets no error, and nothing is lost.
func TestVolumeSurvives(t *testing.T) {
	skipShort(t)
	seed := testseed.New(t)
	const size = 64 << 20
	h := newVolumeHost(t, fmt.Sprint(size))
	w := newDiskWriter(t, h, size, seed)
	w.more(20)
	h.gateway.signal(t, syscall.SIGTERM)
	if status := h.gateway.exit(t); status != 0 {
		t.Fatalf("the gateway ended with %d: %s", status, h.gateway.stderr())
	}
	h.serve()
	w.more(20)
	for range *gatewayKills {
		h.killGateway()
		h.serve()
		w.more(20)
	}
	h.restartAgent()
	w.more(20)
	h.killCluster()
	h.startCluster()
	w.more(20)
	h.killEverything()
	h.startEverything()
	w.more(20)
	w.check(h)
}

// A gateway that is killed while it waits for the log's replicas does not keep the next one out. A client that connects while
// the next one waits is served once the replicas are there.
func TestVolumeGatewayKilledWhileItOpens(t *testing.T) {
	skipShort(t)
	h := newVolumeHost(t, "1GiB")
	h.killGateway()
	h.kill("d1")
	h.kill("d2")
	opens := func() *process {
		opening := start(t, nil, "volume", "serve", "v1", "--api", h.api, "--socket", h.socket)
		await.Until(t, func() string { return "the gateway does not open the log: " + opening.stderr() }, func() bool {
			w := h.volume("v1").Log.Writer
			return w != nil && int(w.PID) == opening.PID()
		})
		opening.await(t, "waiting")
		return opening
	}
	opening := opens()
	opening.signal(t, syscall.SIGKILL)
	opening.exit(t)
	opening = opens()
	client, err := net.Dial("unix", h.socket)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, id := range []string{"d1", "d2"} {
		_, command := h.agent(id)
		start(t, nil, command...)
	}
	greeting := make([]byte, 8)
	if _, err := io.ReadFull(client, greeting); err != nil || string(greeting) != "NBDMAGIC" {
		t.Errorf("the client that was waiting got %q: %v\n%s", greeting, err, opening.stderr())
	}
}
