package logs

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

func framed(payloads ...string) []byte {
	var b []byte
	for _, p := range payloads {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(p))), p...)
	}
	return b
}

// Records keep their boundaries through --framed, and a reader follows a writer.
func TestFramed(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", "1MiB", "--api", c.API)
	payloads := []string{"one", "", strings.Repeat("x", 70_000), "four"}
	reader := exec.Command("graven", "log", "read", "l1", "--follow", "--framed", "--api", c.API)
	records, err := reader.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Start(); err != nil {
		t.Fatal(err)
	}
	out, errs, status := e2e.Run(t, bytes.NewReader(framed(payloads...)), "log", "append", "l1", "-", "--framed", "--api", c.API)
	if status != 0 || len(out) != 8*len(payloads) {
		t.Fatalf("append: %d, %d bytes of answers, %s", status, len(out), errs)
	}
	for i, want := range payloads {
		var head [12]byte
		if _, err := io.ReadFull(records, head[:]); err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
		if lsn, answer := binary.BigEndian.Uint64(head[:]), binary.BigEndian.Uint64([]byte(out)[8*i:]); lsn != answer {
			t.Errorf("record %d is read at %d, and the append answered %d", i, lsn, answer)
		}
		payload := make([]byte, binary.BigEndian.Uint32(head[8:]))
		if _, err := io.ReadFull(records, payload); err != nil || string(payload) != want {
			t.Errorf("record %d: %.20q, %v; want %.20q", i, payload, err, want)
		}
	}
	if err := reader.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := reader.Wait(); err != nil {
		t.Errorf("the reader: %v", err)
	}
	for input, want := range map[string]string{
		string(framed("whole")) + "\x00\x00": "within the length",
		"\x00\x00\x00\x09part":               "within a record of 9 bytes",
		"plain text":                         "each record begins with its length",
	} {
		if _, errs, status := e2e.Run(t, strings.NewReader(input), "log", "append", "l1", "-", "--framed", "--api", c.API); status != 1 || !strings.Contains(errs, want) {
			t.Errorf("%q: %d, %s", input, status, errs)
		}
	}
	if out := e2e.Must(t, "log", "trim", "l1", "--all", "--api", c.API); !strings.Contains(out, "free") {
		t.Errorf("trim: %s", out)
	}
	if out := e2e.Must(t, "log", "read", "l1", "--api", c.API); out != "" {
		t.Errorf("after a trim of everything: %q", out)
	}
}

// The Python program of docs/integrate/logs.md runs as it stands there.
func TestPythonExample(t *testing.T) {
	e2e.Long(t)
	python := disk.Tool(t, "python3")
	program := codeOf(t, e2e.Path("docs/integrate/logs.md"), "python")
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", "1MiB", "--api", c.API)
	cmd := exec.Command(python, "-c", program)
	cmd.Env = append(cmd.Environ(), "GRAVEN_API="+c.API)
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "b'hello'") {
		t.Errorf("%v: %s", err, out)
	}
}

// codeOf returns the first block of code in this language on a page.
func codeOf(t *testing.T, page, language string) string {
	t.Helper()
	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, code, ok := strings.Cut(string(b), "\n```"+language+"\n")
	code, _, ended := strings.Cut(code, "\n```\n")
	if !ok || !ended {
		t.Fatalf("%s has no code in %s", page, language)
	}
	return code
}
