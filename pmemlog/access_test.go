package pmemlog_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/pmemtest"
	"github.com/gravenio/graven/test/disk"
)

// TestPathsThatCannotBeUsed checks the errors for paths that hold no pool, or where none
// can be created.
func TestPathsThatCannotBeUsed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, pipe, dangling := filepath.Join(dir, "file"), filepath.Join(dir, "pipe"), filepath.Join(dir, "dangling")
	must(t, os.WriteFile(file, []byte("x"), 0o600))
	must(t, unix.Mkfifo(pipe, 0o600))
	must(t, os.Symlink(filepath.Join(dir, "nothing"), dangling))
	for name, tt := range map[string]struct {
		path         string
		open, create error
		opens, makes string // what their errors must contain
	}{
		"a missing file":   {filepath.Join(dir, "nothing"), fs.ErrNotExist, nil, "name an existing pool", ""},
		"a missing folder": {filepath.Join(dir, "none", "pool"), fs.ErrNotExist, fs.ErrNotExist, "name an existing pool", "create its folder first"},
		"a folder":         {dir, unix.EISDIR, pmemlog.ErrExists, "it is a folder: name the pool's file in it", "is a folder; name the pool's file in it"},
		"below a file":     {filepath.Join(file, "pool"), unix.ENOTDIR, unix.ENOTDIR, "a part of its path is not a folder", "a part of its path is not a folder"},
		"a link to nothing": {
			dangling, fs.ErrNotExist, pmemlog.ErrExists, "name an existing pool", "open it, or remove it",
		},
		"a pipe":             {pipe, pmemlog.ErrNoPool, pmemlog.ErrExists, "neither a file nor a block device", "a device, a pipe or a socket"},
		"a character device": {"/dev/zero", pmemlog.ErrNoPool, pmemlog.ErrExists, "neither a file nor a block device", "a device, a pipe or a socket"},
	} {
		checkSays(t, "open "+name, openFile(tt.path), tt.open, tt.opens, tt.path)
		err := createFile(tt.path, fileOptions(1<<20))
		if tt.create == nil {
			must(t, err)
			must(t, os.Remove(tt.path))
			continue
		}
		checkSays(t, "create "+name, err, tt.create, tt.makes, tt.path)
	}
	err := createFile(filepath.Join(dir, "huge"), fileOptions(1<<62))
	checkSays(t, "a file of 4 EiB", err, unix.EFBIG, "choose a smaller one")
	if left, _ := filepath.Glob(filepath.Join(dir, "*.new")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// TestForeignFiles checks that other files are refused as pools, and stay unchanged.
func TestForeignFiles(t *testing.T) {
	t.Parallel()
	ext4 := make([]byte, 1<<20)
	copy(ext4[1080:], "\x53\xef")
	for name, content := range map[string][]byte{
		"empty":                  {},
		"a byte":                 {0},
		"a text":                 []byte("hello\n"),
		"a long text":            bytes.Repeat([]byte("no pool "), 8192),
		"a file system":          ext4,
		"zeroes":                 make([]byte, 1<<20),
		"one short of a pool":    make([]byte, 8191),
		"just two superblocks":   make([]byte, 8192),
		"a magic number, almost": append([]byte("GRVNPOOK"), make([]byte, 1<<16)...),
	} {
		path := filepath.Join(t.TempDir(), "pool")
		must(t, os.WriteFile(path, content, 0o600))
		checkSays(t, name, openFile(path), pmemlog.ErrNoPool, "create a pool under a new name", path)
		checkSays(t, "create over "+name, createFile(path, fileOptions(1<<20)), pmemlog.ErrExists, "remove it if nothing in it is needed", path)
		if b := get[[]byte](t)(os.ReadFile(path)); !bytes.Equal(b, content) {
			t.Errorf("%s has been changed", name)
		}
	}
	_, err := pmemlog.Open(pmemtest.Of(goodPool(t), pmemtest.Options{Kind: pmemlog.KindVolatile}))
	checkSays(t, "wrong medium", err, pmemlog.ErrWrongMedium, `made on medium "file", this is "volatile"`, "open it with the right medium")
}

// TestTruncatedPools checks that a pool is refused if its file was truncated, at any
// length.
func TestTruncatedPools(t *testing.T) {
	t.Parallel()
	path, p := newFilePool(t, 1<<20)
	must(t, p.Close())
	for _, size := range []int64{1<<20 - 1, 1 << 19, fileDirectory + 100, 8192, 8191, 4096, 4095, 100, 8} {
		must(t, os.Truncate(path, size))
		checkSays(t, "truncated", openFile(path), pmemlog.ErrCorrupt, "it has been truncated", "remove the pool", path)
	}
}

func TestReadOnlyFileSystem(t *testing.T) {
	t.Parallel()
	folder := disk.Tmpfs(t, 4<<20)
	path := filepath.Join(folder, "pool")
	must(t, createFile(path, fileOptions(1<<20)))
	disk.ReadOnly(t, folder)
	checkSays(t, "open", openFile(path), unix.EROFS, "mount it for writing", path)
	checkSays(t, "create", createFile(filepath.Join(folder, "other"), fileOptions(1<<20)), unix.EROFS, "mount it for writing")
}

// TestWithoutPermission runs as a user without permission for the files.
func TestWithoutPermission(t *testing.T) {
	t.Parallel()
	path, p := newFilePool(t, 1<<20)
	must(t, p.Close())
	must(t, os.Chmod(path, 0o400))
	folder := filepath.Dir(path)
	must(t, os.Chmod(folder, 0o500))
	defer func() { must(t, os.Chmod(folder, 0o700)) }()
	asOrdinaryUser(t, func() {
		checkSays(t, "open", openFile(path), fs.ErrPermission, "let this user read and write it", path)
		checkSays(t, "create", createFile(filepath.Join(folder, "other"), fileOptions(1<<20)), fs.ErrPermission, "enter the folders of its path")
	})
}

// asOrdinaryUser calls f without root's rights on files. It uses a thread of its own, which
// ends with the call.
func asOrdinaryUser(t *testing.T, f func()) {
	t.Helper()
	if os.Geteuid() != 0 {
		f()
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if _, err := unix.SetfsuidRetUid(65534); err != nil {
			t.Error(err)
			return
		}
		f()
	}()
	<-done
}

// TestPoolThatIsBeingMade: while one process creates a pool, a second one is refused and
// told which process that is. What a crash has left of a creation doesn't prevent a new
// one.
func TestPoolThatIsBeingMade(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "pool")
	half := path + ".new"
	must(t, os.WriteFile(half, bytes.Repeat([]byte("half a pool "), 1000), 0o600))
	f := get[*os.File](t)(os.OpenFile(half, os.O_RDWR, 0))
	must(t, unix.Flock(int(f.Fd()), unix.LOCK_EX))
	err := createFile(path, fileOptions(1<<20))
	var locked *pmemlog.LockedError
	if !errors.As(err, &locked) || locked.Path != half {
		t.Errorf("create while another makes it: %v, want %s locked", err, half)
	}
	must(t, unix.Flock(int(f.Fd()), unix.LOCK_UN)) // a child of another test may have a copy of f
	must(t, f.Close())
	must(t, createFile(path, fileOptions(1<<20)))
	must(t, openFile(path))
}
