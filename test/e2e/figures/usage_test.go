package figures

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// counter sums a line of /proc/PID/file over processes.
func counter(b *testing.B, file, key string, pids ...int) (sum float64) {
	b.Helper()
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
		must(b, err)
		_, rest, _ := strings.Cut("\n"+string(text), "\n"+key+":")
		var n float64
		_, err = fmt.Sscan(rest, &n)
		must(b, err)
		sum += n
	}
	return sum
}

// cpuSeconds sums the CPU time of processes.
func cpuSeconds(b *testing.B, pids ...int) (sum float64) {
	b.Helper()
	for _, pid := range pids {
		var t unix.Timespec
		must(b, unix.ClockGettime(int32(^pid<<3|2), &t)) // the ID that clock_getcpuclockid(3) returns
		sum += time.Duration(t.Nano()).Seconds()
	}
	return sum
}

// allocated returns the bytes that the files below some paths take on their disk.
func allocated(b *testing.B, paths ...string) (sum float64) {
	b.Helper()
	for _, root := range paths {
		must(b, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			var st unix.Stat_t
			if err == nil {
				err = unix.Lstat(path, &st)
			}
			sum += float64(st.Blocks) * 512
			if errors.Is(err, fs.ErrNotExist) && path != root { // collected meanwhile
				return nil
			}
			return err
		}))
	}
	return sum
}
