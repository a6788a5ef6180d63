package main

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/disk"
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
	skipShort(t)
	c := startDev(t, t.TempDir(), "--pool-size", smallPool)
	must(t, "log", "create", "l1", "--capacity", "1MiB", "--api", c.api)
	payloads := []string{"one", "", strings.Repeat("x", 70_000), "four"}
	reader := exec.Command("graven", "log", "read", "l1", "--follow", "--framed", "--api", c.api)
	records, err := reader.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Start(); err != nil {
		t.Fatal(err)
	}
	out, errs, status := graven(t, bytes.NewReader(framed(payloads...)), "log", "append", "l1", "-", "--framed", "--api", c.api)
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
		if _, errs, status := graven(t, strings.NewReader(input), "log", "append", "l1", "-", "--framed", "--api", c.api); status != 1 || !strings.Contains(errs, want) {
			t.Errorf("%q: %d, %s", input, status, errs)
		}
	}
	if out := must(t, "log", "trim", "l1", "--all", "--api", c.api); !strings.Contains(out, "free") {
		t.Errorf("trim: %s", out)
	}
	if out := must(t, "log", "read", "l1", "--api", c.api); out != "" {
		t.Errorf("after a trim of everything: %q", out)
	}
}

// The Python program of docs/integrate/logs.md runs as it stands there.
func TestPythonExample(t *testing.T) {
	skipShort(t)
	python := disk.Tool(t, "python3")
	program := codeOf(t, "../../docs/integrate/logs.md", "python")
	c := startDev(t, t.TempDir(), "--pool-size", smallPool)
	must(t, "log", "create", "l1", "--capacity", "1MiB", "--api", c.api)
	cmd := exec.Command(python, "-c", program)
	cmd.Env = append(cmd.Environ(), "GRAVEN_API="+c.api)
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
