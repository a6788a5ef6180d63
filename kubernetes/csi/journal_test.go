package csi

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
)

// A small file system gets its journal at the first mount after it has grown.
func TestGrownExt4GetsAJournal(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"blkid", "mkfs.ext4", "e2fsck"} {
		disk.Tool(t, tool)
	}
	run := func(tool string, args ...string) string {
		return string(get(exec.Command(disk.Tool(t, tool), args...).CombinedOutput())(t))
	}
	for name, c := range map[string]struct {
		before        func(device string)
		wantsAJournal bool
	}{
		"still small":         {func(string) {}, false},
		"grown while mounted": {func(device string) { run("resize2fs", device, "64M") }, true},
		"made by its user":    {func(device string) { run("mkfs.ext4", "-F", "-b", "4096", "-O", "^has_journal", device, "64M") }, false},
	} {
		dir := t.TempDir()
		device := filepath.Join(dir, "disk")
		get(0, os.WriteFile(device, make([]byte, 4<<20), 0o600))(t)
		get(0, prepare(device, dir, "ext4"))(t)
		c.before(device)
		get(0, prepare(device, dir, "ext4"))(t)
		if has := strings.Contains(run("tune2fs", "-l", device), "has_journal"); has != c.wantsAJournal {
			t.Errorf("%s: it has a journal: %v", name, has)
		}
		run("e2fsck", "-fn", device)
	}
}
