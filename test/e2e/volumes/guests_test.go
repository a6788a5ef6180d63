package volumes

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// waitingGuest is a client that stays connected, and connects again to the next gateway.
type waitingGuest struct {
	*e2e.Process
	in io.Writer
}

// connectGuest returns when a guest has read a block with the pattern.
func connectGuest(s *e2e.Gateway, socket, pattern string) *waitingGuest {
	s.T.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() { _, _ = r.Close(), w.Close() })
	g := &waitingGuest{e2e.StartProgram(s.T, r, "qemu-io", "--image-opts", "driver=nbd,server.type=unix,reconnect-delay=600,server.path="+socket), w}
	g.asks(s.T, "read -P "+pattern+" 0 4k", "read 4096/4096")
	return g
}

func (g *waitingGuest) asks(t *testing.T, command, answer string) {
	t.Helper()
	if _, err := io.WriteString(g.in, command+"\n"); err != nil {
		t.Fatal(err)
	}
	g.Await(t, answer)
}

// No command changes a disk under a guest that is connected, or waits for its gateway. After the way out for a lost host, such a guest gets errors.
func TestNoChangeUnderGuests(t *testing.T) {
	e2e.Long(t)
	c, sockets, image := e2e.VolumeCluster(t, e2e.ShortLease), t.TempDir(), filepath.Join(t.TempDir(), "disk.raw")
	e2e.WriteFile(t, image, string(e2e.RandomBytes(1, 1<<20)))
	volume := func(line string) {
		t.Helper()
		e2e.Must(t, append([]string{"volume", "--api", c.API}, strings.Fields(line)...)...)
	}
	const rollback = "snapshot rollback v1@monday --yes"
	refused := func(want string, lines ...string) {
		t.Helper()
		for _, line := range append(lines, rollback) {
			_, errs, status := e2e.Run(t, nil, append([]string{"volume", "--api", c.API}, strings.Fields(line)...)...)
			if status != e2e.ExitFailed || !strings.Contains(errs, want) || !strings.Contains(errs, "`graven volume release v1 --hostname h2`") {
				t.Fatalf("%s: %d\n%s\nwant %q", line, status, errs, want)
			}
		}
	}
	serve := func(host string) *e2e.Gateway {
		t.Helper()
		return c.ServeVolumeAt(t, "v1", filepath.Join(sockets, host), "--hostname", host, "--migration-listen", ":0")
	}
	hide := func() (show func()) { // as on another machine
		t.Helper()
		rename := func(from, to string) {
			if err := os.Rename(from, to); err != nil {
				t.Fatal(err)
			}
		}
		rename(sockets, sockets+".hidden")
		return func() { rename(sockets+".hidden", sockets) }
	}
	crash := func(s *e2e.Gateway) {
		t.Helper()
		s.Process.Send(t, syscall.SIGKILL)
		await.Until(t, func() string { return "its lease ends" }, func() bool { return c.Volume("v1").State == openapi.VolumeIdle })
	}
	volume("create v1 --size 1MiB --capacity 64MiB --store " + t.TempDir())
	h1 := serve("h1")
	h1.Must("write -P 1 0 4k")
	volume("snapshot create v1@monday")
	h1.Must("write -P 2 0 4k")

	volume("join v1 --hostname h2")
	h2 := serve("h2")
	guest := connectGuest(h2, filepath.Join(sockets, "h2"), "2")
	h1.Stop()
	refused("is being migrated from host h1 to h2",
		"import v1 "+image+" --yes", "resize v1 4KiB --shrink --yes", "recover v1 --yes", "recover v1 --new-log --yes", "rm v1 --yes --snapshots", "rename v1 v2")
	volume("release v1 --hostname h1")
	guest.asks(t, "write -P 3 0 4k", "wrote 4096/4096")

	h2.Stop()
	refused("waits for its gateway")
	show := hide()
	refused("waits for its gateway")
	show()
	volume("resize v1 2MiB") // that does no harm
	h2 = serve("h2")
	guest.asks(t, "read -P 3 0 2k", "read 2048/2048")

	crash(h2)
	show = hide()
	refused("has ended unexpectedly")
	volume("release v1 --hostname h2")
	volume(rollback)
	show()
	h2 = serve("h2")
	guest.asks(t, "write -P 4 0 1k", "write failed")
	h2.Must("read -P 1 0 4k")

	crash(h2) // on the same machine, the command sees that no guest is left
	volume(rollback)
}

// A client that has hung up is no guest, although a copy of its socket is still open. Each program
// that a parallel test starts has such a copy for a moment.
func TestClosedClientIsNoGuest(t *testing.T) {
	e2e.Long(t)
	c, socket := e2e.VolumeCluster(t, e2e.LongLease), filepath.Join(t.TempDir(), "v1")
	e2e.Must(t, "volume", "create", "v1", "--size", "8MiB", "--capacity", "64MiB", "--api", c.API)
	s := c.ServeVolumeAt(t, "v1", socket)
	client, err := nbdload.Dial(socket)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := client.Conn.(*net.UnixConn).File()
	if err != nil {
		t.Fatal(err)
	}
	defer inherited.Close()
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	s.Stop()
	e2e.Must(t, "volume", "rename", "v1", "v2", "--api", c.API)
}
