package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Imports is a cluster, and a folder for images and exports.
type Imports struct {
	*Dev
	T   *testing.T
	Dir string
}

// NewImports starts a cluster for a long test.
func NewImports(t *testing.T, lease time.Duration) *Imports {
	t.Helper()
	Long(t)
	return &Imports{VolumeCluster(t, lease), t, t.TempDir()}
}

// File writes a file into the folder, and returns its path.
func (m *Imports) File(name string, data []byte) string {
	m.T.Helper()
	WriteFile(m.T, filepath.Join(m.Dir, name), string(data))
	return filepath.Join(m.Dir, name)
}

// Args returns the arguments for a line of `graven volume`.
func (m *Imports) Args(line string) []string {
	if strings.HasPrefix(line, "create ") {
		line += " --capacity 64MiB --replicas 1"
	}
	return append([]string{"volume", "--api", m.API}, strings.Fields(line)...)
}

// Run runs a command with a pipe as its input. It must end with a status and say some things. It returns the output, and the messages.
func (m *Imports) Run(in []byte, line string, status int, says ...string) ([]byte, string) {
	m.T.Helper()
	out, said, got := Run(m.T, bytes.NewReader(in), m.Args(line)...)
	if got != status {
		m.T.Errorf("%s: status %d, want %d: %s", line, got, status, said)
	}
	for _, text := range says {
		if !strings.Contains(said, text) {
			m.T.Errorf("%s: says %q, want %q", line, said, text)
		}
	}
	return []byte(out), said
}

// Must runs a line of `graven volume` that has to succeed, and returns its output.
func (m *Imports) Must(line string) []byte {
	m.T.Helper()
	return []byte(Must(m.T, m.Args(line)...))
}

// Day gives a volume new data, which it returns, and takes a snapshot.
func (m *Imports) Day(name, snapshot string, seed uint64, size int) []byte {
	m.T.Helper()
	data := RandomBytes(seed, size)
	m.Must("import " + name + " --yes " + m.File("day", data))
	m.Must("snapshot create " + name + "@" + snapshot)
	return data
}

// Has checks that a volume is served, and with which data.
func (m *Imports) Has(name string, want []byte) {
	m.T.Helper()
	s, got := m.ServeVolume(m.T, name), filepath.Join(m.Dir, "got")
	if out, err := exec.Command("qemu-img", "convert", "-f", "raw", "-O", "raw", s.URI, got).CombinedOutput(); err != nil {
		m.T.Fatalf("%v: %s", err, out)
	}
	s.Stop()
	if data, err := os.ReadFile(got); err != nil || !bytes.Equal(data, want) {
		m.T.Errorf("volume %s has other data: %d bytes, want %d; %v", name, len(data), len(want), err)
	}
}
