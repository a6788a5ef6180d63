package backups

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

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// exportTo starts an export into a pipe, and returns when that has its first byte, which it takes.
func exportTo(m *e2e.Imports, line string) (*e2e.Process, *os.File) {
	m.T.Helper()
	fifo := filepath.Join(m.T.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		m.T.Fatal(err)
	}
	p := e2e.StartProgram(m.T, nil, "sh", append([]string{"-c", `exec graven "$@" >"$0"`, fifo}, m.Args(line)...)...)
	r, err := os.Open(fifo)
	if err != nil {
		m.T.Fatal(err)
	}
	m.T.Cleanup(func() { _ = r.Close() })
	if _, err := r.Read(make([]byte, 1)); err != nil {
		m.T.Fatalf("%v: %s", err, p.Stderr())
	}
	return p, r
}

// An export whose reader has stalled can be interrupted. After a command was killed, the next ones don't take it for a gateway.
func TestInterruptedExport(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	m.Must("create stalled --size 4MiB")
	m.Day("stalled", "a", 1, 4<<20)
	for _, how := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		p, _ := exportTo(m, "export stalled@a")
		p.Send(t, how)
		if status := p.Exit(t); status != e2e.ExitFailed || !strings.Contains(p.Stderr(), "incomplete") || m.Volume("stalled").State != openapi.VolumeIdle {
			t.Errorf("%v: status %d: %s", how, status, p.Stderr())
		}
	}
	for _, next := range []string{
		"snapshot rollback stalled@a --yes", "resize stalled 8MiB", "resize stalled 4MiB --shrink --yes", "snapshot create stalled@b", "snapshot rm stalled@b", "export stalled@a",
		"check stalled", "reconcile stalled",
		"create v2 --from stalled@a", "rm v2 --yes", "recover stalled --yes", "move stalled --store " + t.TempDir(), "rm stalled --yes --snapshots",
	} {
		p, _ := exportTo(m, "export stalled@a")
		p.Send(t, syscall.SIGKILL)
		p.Exit(t)
		m.Run(nil, next, 0)
	}
}

// An export goes on when its gateway is restarted, and when the volume moves to another host.
func TestExportOutlastsGateway(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	m.Must("create v1 --size 64MiB")
	want, socket := m.Day("v1", "a", 1, 64<<20), filepath.Join(m.Dir, "h1")
	s := m.ServeVolumeAt(t, "v1", socket, "--hostname", "h1")
	for _, disturb := range []func(){
		func() {
			s.Stop()
			s = m.ServeVolumeAt(t, "v1", socket, "--hostname", "h1")
		},
		func() {
			m.Must("join v1 --hostname h2")
			m.ServeVolume(t, "v1", "--hostname", "h2", "--migration-listen", "127.0.0.1:0").Must("write -P 1 0 64M")
		},
	} {
		p, r := exportTo(m, "export v1@a --format raw --socket "+socket)
		disturb()
		got, err := io.ReadAll(r)
		if status := p.Exit(t); status != e2e.ExitOK || err != nil || !bytes.Equal(got, want[1:]) {
			t.Errorf("status %d, %d bytes, %v: %s", status, len(got), err, p.Stderr())
		}
	}
}

// A command that is interrupted while it opens the log has learned nothing about the daemons, and must not advise a recovery, which loses data.
func TestInterruptedOpen(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.LongLease)
	h.Written("v1", 4096)
	for _, a := range h.Agents() {
		h.OK(a.Stop())
	}
	p := e2e.Start(t, nil, "volume", "snapshot", "create", "v1@a", "--api", h.API)
	await.Until(t, p.Stderr, func() bool { return strings.Contains(p.Stderr(), "waiting for them") })
	p.Send(t, syscall.SIGINT)
	status := p.Exit(t)
	if _, hint, _ := strings.Cut(p.Stderr(), "hint: "); status != e2e.ExitFailed || !strings.Contains(hint, "the snapshot may have been taken") {
		t.Errorf("status %d: %s", status, p.Stderr())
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
	p := e2e.Start(t, nil, "volume", "adopt", "--all", "--yes", "--api", api.URL)
	await.Until(t, p.Stderr, func() bool { return len(asked) > 0 })
	p.Send(t, syscall.SIGHUP)
	if status := p.Exit(t); status != e2e.ExitFailed || !strings.Contains(p.Stderr(), "repeat the command") {
		t.Errorf("status %d: %s", status, p.Stderr())
	}
}
