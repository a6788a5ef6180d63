package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// A disk image that is named by mistake must not be read into memory.
func TestLargeFileIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, size := range map[string]int64{
		"image": 32 << 20, "image.env": 32 << 20, "ca.crt.revoked": 32 << 20,
		"ca.crt": 0,
	} {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil || f.Truncate(size) != nil || f.Close() != nil {
			t.Fatal("can't create", name, err)
		}
	}
	for _, line := range []string{
		"status --config DIR/image", "status --config DIR/image.env", "token ls --file DIR/image",
		"token new ann --role admin --file DIR/image", "token rm ann --file DIR/image", "ca revoked --dir DIR",
		"etcd --config-file DIR/image",
	} {
		var out bytes.Buffer
		args := strings.Fields(strings.ReplaceAll(line, "DIR", dir))
		status := run(t.Context(), args, ui.Streams{Out: &out, Err: &out})
		if status == 0 || !strings.Contains(out.String(), "is too large") {
			t.Errorf("graven %s: exit status %d, want a refusal for the file's size: %.200q", line, status, &out)
		}
	}
}
