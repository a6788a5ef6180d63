package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
)

// Snapshots can be taken while an export waits for its reader. When the reader exits, the export
// fails and closes the volume.
func TestExportLosesItsReader(t *testing.T) {
	m := newImports(t)
	m.must("create exported --size 4MiB")
	m.day("exported", "monday", 1, 4<<20)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	p := startProgram(t, r, "bash", "-o", "pipefail", "-c", `exec 3<&0; graven volume export "$0" --format raw --api "$1" | { read -r x <&3; }`, "exported@monday", m.api)
	await.Until(t, p.stderr, func() bool { return m.volume("exported").State == openapi.VolumeServed })
	m.must("snapshot create exported@meanwhile")
	if _, err := w.WriteString("end\n"); err != nil {
		t.Fatal(err)
	}
	if status := p.exit(t); status != 1 || !strings.Contains(p.stderr(), "broken pipe") {
		t.Errorf("without a reader: %d, %s", status, p.stderr())
	}
	if state := m.volume("exported").State; state != openapi.VolumeIdle {
		t.Errorf("the volume is %s after the export", state)
	}
}

// An export does not replace a named pipe. An import that waits for a named pipe can be
// interrupted, and repeated at once.
func TestNamedPipe(t *testing.T) {
	m := newImports(t)
	raw, fifo := m.file("raw", randomBytes(1, 8<<20+4096)), filepath.Join(m.dir, "fifo")
	m.must("create images --from " + raw)
	m.must("snapshot create images@a")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	m.run(nil, "export images@a --out "+fifo, exitFailed, "already exists")
	held, err := os.OpenFile(fifo, os.O_RDWR, 0) // an import from it waits
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	for _, how := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		if _, err := held.WriteString("rbd diff v1\ns\x00\x10\x80\x00\x00\x00\x00\x00w"); err != nil {
			t.Fatal(err)
		}
		p := start(t, nil, m.args("import images --yes "+fifo)...)
		await.Until(t, p.stderr, func() bool { return m.volume("images").State == openapi.VolumeServed })
		p.signal(t, how)
		if status := p.exit(t); status == 0 {
			t.Errorf("interrupted: %d, %s", status, p.stderr())
		}
		m.must("import images --yes " + raw)
	}
}
