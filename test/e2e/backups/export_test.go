package backups

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// Snapshots can be taken while an export waits for its reader. When the reader exits, the export
// fails.
func TestExportLosesItsReader(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	m.Must("create exported --size 4MiB")
	m.Day("exported", "monday", 1, 4<<20)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	p := e2e.StartProgram(t, r, "bash", "-o", "pipefail", "-c", `exec 3<&0; graven volume export "$0" --format raw --api "$1" | { read -rn1 x; echo begun; read -r x <&3; }`, "exported@monday", m.API)
	await.Until(t, p.Stderr, func() bool { return strings.Contains(p.Stdout(), "begun") })
	if state := m.Volume("exported").State; state != openapi.VolumeIdle {
		t.Errorf("the volume is %s during the export, so no gateway could start", state)
	}
	m.Must("snapshot create exported@meanwhile")
	if _, err := w.WriteString("end\n"); err != nil {
		t.Fatal(err)
	}
	if status := p.Exit(t); status != 1 || !strings.Contains(p.Stderr(), "broken pipe") {
		t.Errorf("without a reader: %d, %s", status, p.Stderr())
	}
	if state := m.Volume("exported").State; state != openapi.VolumeIdle {
		t.Errorf("the volume is %s after the export", state)
	}
}

// An export does not replace a named pipe. An import that waits for a named pipe can be
// interrupted, and repeated at once.
func TestNamedPipe(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	raw, fifo := m.File("raw", e2e.RandomBytes(1, 8<<20+4096)), filepath.Join(m.Dir, "fifo")
	m.Must("create images --from " + raw)
	m.Must("snapshot create images@a")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	m.Run(nil, "export images@a --out "+fifo, e2e.ExitFailed, "already exists")
	held, err := os.OpenFile(fifo, os.O_RDWR, 0) // an import from it waits
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	for _, how := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		if _, err := held.WriteString("rbd diff v1\ns\x00\x10\x80\x00\x00\x00\x00\x00w"); err != nil {
			t.Fatal(err)
		}
		p := e2e.Start(t, nil, m.Args("import images --yes "+fifo)...)
		await.Until(t, p.Stderr, func() bool { // if it is killed before it records its lease, that lease has to expire
			record, _ := socket.ReadRecord(socket.Default("images"))
			w := m.Volume("images").Log.Writer
			return w != nil && w.WriterID == record.WriterID && int(w.PID) == p.PID()
		})
		p.Send(t, how)
		if status := p.Exit(t); status == 0 {
			t.Errorf("interrupted: %d, %s", status, p.Stderr())
		}
		m.Must("import images --yes " + raw)
	}
}
