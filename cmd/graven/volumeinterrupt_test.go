package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
)

// exportTo starts an export into a pipe, and returns when that has its first byte, which it takes.
func (m *imports) exportTo(line string) (*process, *os.File) {
	m.t.Helper()
	fifo := filepath.Join(m.t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		m.t.Fatal(err)
	}
	p := startProgram(m.t, nil, "sh", append([]string{"-c", `exec graven "$@" >"$0"`, fifo}, m.args(line)...)...)
	r, err := os.Open(fifo)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = r.Close() })
	if _, err := r.Read(make([]byte, 1)); err != nil {
		m.t.Fatalf("%v: %s", err, p.stderr())
	}
	return p, r
}

// An export whose reader has stalled can be interrupted. After a command was killed, the next ones don't take it for a gateway.
func TestInterruptedExport(t *testing.T) {
	m := newImports(t)
	m.must("create stalled --size 4MiB")
	m.day("stalled", "a", 1, 4<<20)
	for _, how := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		p, _ := m.exportTo("export stalled@a")
		p.signal(t, how)
		if status := p.exit(t); status != exitFailed || !strings.Contains(p.stderr(), "incomplete") || m.volume("stalled").State != openapi.VolumeIdle {
			t.Errorf("%v: status %d: %s", how, status, p.stderr())
		}
	}
	for _, next := range []string{
		"snapshot rollback stalled@a --yes", "resize stalled 8MiB", "resize stalled 4MiB --shrink --yes", "snapshot create stalled@b", "snapshot rm stalled@b", "export stalled@a",
		"create v2 --from stalled@a", "rm v2 --yes", "recover stalled --yes", "move stalled --store " + t.TempDir(), "rm stalled --yes --snapshots",
	} {
		p, _ := m.exportTo("export stalled@a")
		p.signal(t, syscall.SIGKILL)
		p.exit(t)
		m.run(nil, next, 0)
	}
}

// An export goes on when its gateway is restarted, and when the volume moves to another host.
func TestExportOutlastsGateway(t *testing.T) {
	m := newImports(t)
	m.must("create v1 --size 64MiB")
	want, socket := m.day("v1", "a", 1, 64<<20), filepath.Join(m.dir, "h1")
	s := m.serveVolumeAt(t, "v1", socket, "--hostname", "h1")
	for _, disturb := range []func(){
		func() {
			s.stop()
			s = m.serveVolumeAt(t, "v1", socket, "--hostname", "h1")
		},
		func() {
			m.must("join v1 --hostname h2")
			m.serveVolume(t, "v1", "--hostname", "h2", "--migration-listen", "127.0.0.1:0").must("write -P 1 0 64M")
		},
	} {
		p, r := m.exportTo("export v1@a --format raw --socket " + socket)
		disturb()
		got, err := io.ReadAll(r)
		if status := p.exit(t); status != exitOK || err != nil || !bytes.Equal(got, want[1:]) {
			t.Errorf("status %d, %d bytes, %v: %s", status, len(got), err, p.stderr())
		}
	}
}

// A command that is interrupted while it opens the log has learned nothing about the daemons, and must not advise a recovery, which loses data.
func TestInterruptedOpen(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	h.written("v1", 4096)
	for _, a := range h.Agents() {
		h.ok(a.Stop())
	}
	p := start(t, nil, "volume", "snapshot", "create", "v1@a", "--api", h.api)
	await.Until(t, p.stderr, func() bool { return strings.Contains(p.stderr(), "waiting for them") })
	p.signal(t, syscall.SIGINT)
	status := p.exit(t)
	if _, hint, _ := strings.Cut(p.stderr(), "hint: "); status != exitFailed || !strings.Contains(hint, "the snapshot may have been taken") {
		t.Errorf("status %d: %s", status, p.stderr())
	}
}

func TestInterruptedAdoption(t *testing.T) {
	asked := make(chan struct{}, 1)
	api := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case asked <- struct{}{}:
		default:
		}
		<-r.Context().Done()
	}))
	t.Cleanup(api.Close)
	p := start(t, nil, "volume", "adopt", "--all", "--yes", "--api", api.URL)
	await.Until(t, p.stderr, func() bool { return len(asked) > 0 })
	p.signal(t, syscall.SIGHUP)
	if status := p.exit(t); status != exitFailed || !strings.Contains(p.stderr(), "repeat the command") {
		t.Errorf("status %d: %s", status, p.stderr())
	}
}
