package disk

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// Temp moves the temporary folders of this process's tests to a disk if the default folder
// is in memory. Daemons report pools in memory as volatile, and logs are not placed on them by
// default. Call it before the first test begins. If TMPDIR is set, it is not changed.
func Temp() {
	var fs unix.Statfs_t
	if os.Getenv("TMPDIR") == "" && unix.Statfs(os.TempDir(), &fs) == nil && fs.Type == unix.TMPFS_MAGIC {
		_ = os.Setenv("TMPDIR", "/var/tmp") // fails only for invalid names
	}
}

// Roomy returns a temporary folder for a read cache, which does not grow on a file system with less
// than a tenth free. The folder is in memory if the default folder is that full.
func Roomy(t *testing.T) string {
	t.Helper()
	for _, parent := range []string{os.TempDir(), "/dev/shm"} {
		var fs unix.Statfs_t
		if unix.Statfs(parent, &fs) != nil || fs.Bavail < fs.Blocks/8 {
			continue
		}
		dir, err := os.MkdirTemp(parent, "graven-test-")
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		return dir
	}
	t.Skip("the temporary folder and /dev/shm are nearly full")
	return ""
}
