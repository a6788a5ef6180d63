package publications

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/faultproxy"
)

// qemuName is the name of each client that connects to a proxy without choosing its own address.
const qemuName = "127.0.0.1"

// guest is QEMU's block layer, which reconnects and repeats its requests.
type guest struct {
	*e2e.Process
	t        *testing.T
	commands *os.File
	writes   int
}

func atProxy(address string) string {
	host, port, _ := net.SplitHostPort(address)
	return fmt.Sprintf("driver=nbd,export=v1,server.type=inet,server.host=%s,server.port=%s", host, port)
}

func atSocket(path string) string { return "driver=nbd,export=v1,server.type=unix,server.path=" + path }

// startGuest returns when the guest has written.
func startGuest(t *testing.T, options string) *guest {
	t.Helper()
	in, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = in.Close(), out.Close() })
	g := &guest{t: t, commands: out, Process: e2e.StartProgram(t, in, disk.Tool(t, "qemu-io"), "--image-opts", options+",reconnect-delay=86400")}
	g.write(true)
	return g
}

// begin starts a write to the first block.
func (g *guest) begin() {
	g.t.Helper()
	if g.writes++; g.writes > 255 {
		g.t.Fatal("too many writes")
	}
	if _, err := fmt.Fprintf(g.commands, "write -P %d 0 4k\n", g.writes); err != nil {
		g.t.Fatal(err)
	}
}

// finish waits for the end of the last write.
func (g *guest) finish(succeeds bool) {
	g.t.Helper()
	last := g.Await(g.t, fmt.Sprintf(`(?s)(?:.*?(wrote|write failed)){%d}`, g.writes))[1]
	if succeeds != (last == "wrote") {
		g.t.Fatalf("write %d of the guest:\n%s%s", g.writes, g.Stdout(), g.Stderr())
	}
}

func (g *guest) write(succeeds bool) {
	g.t.Helper()
	g.begin()
	g.finish(succeeds)
}

func (g *guest) stop() {
	_ = g.commands.Close()
	g.Exit(g.t)
}

func imageInfo(t *testing.T, options string) {
	t.Helper()
	e2e.Output(t, disk.Tool(t, "qemu-img"), "info", "--image-opts", options)
}

func killGateway(h *e2e.PublishedSite) {
	h.T.Helper()
	v := h.Served(0)
	h.OK(syscall.Kill(int(v.Log.Writer.PID), syscall.SIGKILL))
	h.Served(v.Log.Epoch)
}

func TestSecondProgramGivesNoVolumeAway(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.LongLease)
	h.Graven("volume", "publish", "v1")
	at := atProxy(h.Proxy(3))
	g := startGuest(t, at)
	imageInfo(t, at)
	wantRefused(h, 1, "client "+qemuName+" has it")
	g.write(true)

	killGateway(h) // the next one can't tell qemu-img from the guest
	imageInfo(t, at)
	other := connectTo(h, 1)
	h.OK(other.Put(0, 77))
	other.Disconnect()
	g.write(false)
	g.stop()
	h.Graven("volume", "admit", "v1", qemuName)
	startGuest(t, at)
}

func TestEvictedGuestFindsNoSuccessorOfItsVolume(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.LongLease)
	h.Graven("volume", "snapshot", "create", "v1@s")
	h.Graven("volume", "publish", "v1")
	g := startGuest(t, atProxy(h.Proxy(3)))
	h.Graven("volume", "unpublish", "v1", "--force")
	h.Graven("volume", "rename", "v1", "broken")
	h.Graven("volume", "create", "v1", "--from", "broken@s", "--capacity", "64MiB")
	if listed := h.Graven("volume", "clients", "v1"); !strings.Contains(listed, qemuName) {
		t.Errorf("the new volume does not list the client:\n%s", listed)
	}
	h.Graven("volume", "publish", "v1")
	g.write(false)
	g.stop()
	h.Graven("volume", "admit", "v1", qemuName)
	startGuest(t, atProxy(h.Proxy(3)))
}

func TestFencedNodeRepeatsNoWriteAfterItsAdmission(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.LongLease)
	h.Graven("volume", "publish", "v1", "--shared")
	network := faultproxy.Start(t, h.Proxy(3))
	g := startGuest(t, atProxy(network.Addr()))
	network.Refuse(true)
	network.Cut()
	g.begin()
	h.Graven("volume", "evict", "v1", qemuName)
	other := connectTo(h, 1)
	h.OK(other.Put(0, 77))
	network.Refuse(false)
	g.finish(false)
	h.Graven("volume", "admit", "v1", qemuName)
	g.write(false)
	if got, err := other.Get(0); got != 77 {
		t.Errorf("%d, %v", got, err)
	}
}

// `graven volume serve` sees its guests' processes, so an admission of its host does not admit them.
func TestBridgedGuestStaysStaleUntilItIsRestarted(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.LongLease)
	h.Graven("volume", "publish", "v1")
	socket := filepath.Join(t.TempDir(), "s")
	var serve *e2e.Process
	restart := func(meanwhile func()) {
		if serve != nil {
			serve.Send(t, syscall.SIGTERM)
			serve.Exit(t)
		}
		meanwhile()
		serve = e2e.Start(t, nil, "volume", "serve", "v1", "--hostname", "h1", "--socket", socket, "--api", h.API)
		serve.Await(t, "Ctrl-C")
	}
	restart(func() {})
	g := startGuest(t, atSocket(socket))
	imageInfo(t, atSocket(socket))
	restart(func() { wantRefused(h, 1, "client h1 has it") })
	g.write(true)

	restart(func() { h.Graven("volume", "evict", "v1", "h1") })
	g.write(false)
	restart(func() { h.Graven("volume", "admit", "v1", "h1") })
	g.write(false)

	next := startGuest(t, atSocket(socket))
	restart(func() {
		h.Graven("volume", "release", "v1", "--hostname", "h1") // a mistake
		h.OK(connectTo(h, 1).Put(0, 77))
		h.Graven("volume", "unpublish", "v1", "--force")
	})
	next.write(false) // at a local gateway
}
