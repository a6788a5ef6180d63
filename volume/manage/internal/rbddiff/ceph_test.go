package rbddiff

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/test/disk"
)

// Ceph's own program, which needs no cluster for it, merges two files, and its result is read.
func TestCephMerges(t *testing.T) {
	t.Parallel()
	rbd, dir := disk.Tool(t, "rbd"), t.TempDir()
	write := func(name string, h Header, off uint64, data string) string {
		path := filepath.Join(dir, name)
		f, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		w, err := NewWriter(f, h)
		if err := errors.Join(err, w.Data(off, []byte(data)), w.Zero(4096, 4096), w.End(), f.Close()); err != nil {
			t.Fatal(err)
		}
		return path
	}
	merged := filepath.Join(dir, "merged")
	out, err := exec.Command(rbd, "merge-diff", "--no-progress", write("1", Header{"a", "b", 64 << 10}, 256, "old"), write("2", Header{"b", "c", 64 << 10}, 1024, "new"), merged).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	b, err := os.ReadFile(merged)
	if err != nil {
		t.Fatal(err)
	}
	if h, _, data, err := readAll(string(b)); err != nil || h != (Header{"a", "c", 64 << 10}) || data != "oldnew" {
		t.Errorf("read %+v, %q, %v", h, data, err)
	}
}
