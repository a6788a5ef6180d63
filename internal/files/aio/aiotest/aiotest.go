package aiotest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio"
	"github.com/gravenio/graven/test/disk"
)

// Dir returns a temporary folder on ext4 or XFS. It skips the test if there is none, or if AIO is refused.
func Dir(t *testing.T) string {
	t.Helper()
	Stall(t)()
	dir := t.TempDir()
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) == nil && (st.Type == unix.EXT4_SUPER_MAGIC || st.Type == unix.XFS_SUPER_MAGIC) {
		return dir
	}
	return disk.Ext4(t, 128<<20)
}

// Stall lets no operation complete, as if all disks hung, until resume is called or the test ends.
func Stall(t *testing.T) (resume func()) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "stall"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	entered, resumed := make(chan struct{}), make(chan struct{})
	if _, err := aio.Submit(&aio.Op{Kind: aio.Sync, File: f, Done: func(int, error) { close(entered); <-resumed }}); err != nil {
		disk.Lacks(t, "%v", err)
	}
	<-entered
	resume = sync.OnceFunc(func() { close(resumed) })
	t.Cleanup(resume)
	return resume
}

// Uncache drops all files below a folder from the page cache.
func Uncache(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) { // a Put has renamed it
			return nil
		}
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
	})
	if err != nil {
		t.Fatal(err)
	}
}

// IsCached reports whether the page cache has the byte of a file at an offset.
func IsCached(t *testing.T, path string, off int64) bool {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	page := os.Getpagesize()
	b, err := unix.Mmap(int(f.Fd()), off/int64(page)*int64(page), page, unix.PROT_NONE, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	var state byte
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(unsafe.SliceData(b))), 1, uintptr(unsafe.Pointer(&state)))
	if err := unix.Munmap(b); err != nil || errno != 0 {
		t.Fatal(err, errno)
	}
	return state&1 != 0
}
