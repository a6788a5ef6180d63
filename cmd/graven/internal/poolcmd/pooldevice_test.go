package poolcmd

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/test/disk"
)

// TestPoolFormatOnADevice: what is on a device is overwritten only when that is
// asked for, and a pool never.
func TestPoolFormatOnADevice(t *testing.T) {
	t.Parallel()
	image := filepath.Join(t.TempDir(), "disk")
	content := make([]byte, 16<<20)
	copy(content[1080:], "\x53\xef") // the mark of ext4
	if err := os.WriteFile(image, content, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("losetup", "--find", "--show", image).Output()
	if err != nil {
		disk.Lacks(t, "no loop device can be made here: %v", err)
	}
	dev := strings.TrimSpace(string(out))
	t.Cleanup(func() {
		if out, err := exec.Command("losetup", "--detach", dev).CombinedOutput(); err != nil {
			t.Errorf("losetup: %v: %s", err, out)
		}
	})
	for _, tt := range []struct {
		args   []string
		status int
		says   []string
	}{
		{nil, ui.ExitFailed, []string{"ext4 file system", "--overwrite"}},
		{[]string{"--overwrite"}, ui.ExitOK, []string{"16 MiB"}},
		{[]string{"--overwrite"}, ui.ExitFailed, []string{"exists already", "is on this medium"}},
	} {
		var said bytes.Buffer
		status := cmdtest.Command(New).Run(t.Context(), append([]string{"pool", "format", dev}, tt.args...), ui.Streams{Out: &said, Err: &said})
		if status != tt.status {
			t.Errorf("pool format %v: exit status %d, want %d", tt.args, status, tt.status)
		}
		for _, want := range tt.says {
			if !strings.Contains(said.String(), want) {
				t.Errorf("pool format %v does not say %q: %s", tt.args, want, said.String())
			}
		}
	}
}
