package pmemlog_test

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/test/disk"
)

// loopDevice makes a block device of a file. It skips the test if that is not possible.
func loopDevice(t *testing.T, size int64) string {
	t.Helper()
	return disk.Loop(t, filepath.Join(t.TempDir(), "disk"), size)
}

func TestPoolOnABlockDevice(t *testing.T) {
	t.Parallel()
	const size = 16 << 20
	dev := loopDevice(t, size)
	path := filepath.Join(t.TempDir(), "pool") // a symbolic link, as in /dev/disk/by-id
	must(t, os.Symlink(dev, path))
	p := get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(path, fileOptions(0)))
	if i := p.Identity(); i.Size != size || i.Kind != pmemlog.KindFile {
		t.Errorf("identity %+v, want all %d bytes of the device", i, size)
	}
	w := openWriter(t, get[*pmemlog.Replica](t)(p.Create(spec(1, 4<<20))), 1)
	for range 50 {
		w.append(30000)
	}
	durable := w.flush()
	for name, err := range map[string]error{"open": openFile(dev), "create": createFile(dev, fileOptions(0))} {
		var locked *pmemlog.LockedError
		if !errors.As(err, &locked) || locked.PID != os.Getpid() {
			t.Errorf("%s while it is open: %v, want it locked by process %d", name, err, os.Getpid())
		}
	}
	must(t, p.Close())

	for _, overwrite := range []bool{false, true} {
		opts := fileOptions(0)
		opts.Overwrite = overwrite
		if err := createFile(dev, opts); !errors.Is(err, pmemlog.ErrExists) {
			t.Errorf("create over a pool, overwrite %v: %v, want %v", overwrite, err, pmemlog.ErrExists)
		}
	}
	p = get[*pmemlog.Pool](t)(pmemlog.OpenFilePool(dev))
	s := get[*pmemlog.Replica](t)(p.Replica(id(1))).Attach(false)
	rep := get[format.Report](t)(s.Fence(term(2)))
	if rep.Tail != durable || rep.Records != 50 || rep.Suspect() {
		t.Errorf("report %+v, want 50 records, tail %d", rep, durable)
	}
	got := make([]byte, durable)
	must(t, s.Read(0, got))
	if !bytes.Equal(got, w.ring[:durable]) {
		t.Error("the ring differs from what was written")
	}
	must(t, p.Close())
}

func TestAPartOfABlockDevice(t *testing.T) {
	t.Parallel()
	dev := loopDevice(t, 4<<20)
	if err := createFile(dev, fileOptions(8<<20)); !errors.Is(err, pmemlog.ErrRange) {
		t.Errorf("a pool larger than the device: %v, want %v", err, pmemlog.ErrRange)
	}
	p := get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(dev, fileOptions(2<<20)))
	must(t, p.Close())
	p = get[*pmemlog.Pool](t)(pmemlog.OpenFilePool(dev))
	if i := p.Identity(); i.Size != 2<<20 {
		t.Errorf("identity %+v, want 2 MiB", i)
	}
	must(t, p.Close())
}

// A device that is in use is always refused. One with a file system is refused unless it
// may be overwritten.
//
// The test is not parallel: a process that another test starts would inherit the device's
// descriptor for a moment, and mount would find the device busy.
func TestABlockDeviceOfSomethingElse(t *testing.T) {
	dev := loopDevice(t, 16<<20)
	mkfs, err := exec.LookPath("mkfs.ext4")
	if err != nil {
		disk.Lacks(t, "no mkfs.ext4 here: e2fsprogs is not installed, or not on the PATH")
	}
	if out, err := exec.Command(mkfs, "-q", "-F", dev).CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	folder := t.TempDir()
	if err := unix.Mount(dev, folder, "ext4", 0, ""); err != nil {
		disk.Lacks(t, "nothing can be mounted here: %v", err)
	}
	overwrite := fileOptions(0)
	overwrite.Overwrite = true
	open, create := openFile(dev), createFile(dev, overwrite)
	must(t, unix.Unmount(folder, 0))
	for name, err := range map[string]error{"open": open, "create": create} {
		if !errors.Is(err, pmemlog.ErrLocked) || !strings.Contains(err.Error(), "mounted") {
			t.Errorf("%s of a mounted device: %v, want %v", name, err, pmemlog.ErrLocked)
		}
	}
	if err := openFile(dev); !errors.Is(err, pmemlog.ErrNoPool) {
		t.Errorf("open of a file system: %v, want %v", err, pmemlog.ErrNoPool)
	}
	if err := createFile(dev, fileOptions(0)); !errors.Is(err, pmemlog.ErrForeign) || !strings.Contains(err.Error(), "ext4 file system") {
		t.Errorf("create over a file system: %v, want %v", err, pmemlog.ErrForeign)
	}
	must(t, unix.Mount(dev, folder, "ext4", 0, "")) // the file system is unchanged
	must(t, unix.Unmount(folder, 0))
	must(t, createFile(dev, overwrite))
	must(t, openFile(dev))
	if err := unix.Mount(dev, folder, "ext4", 0, ""); err == nil {
		must(t, unix.Unmount(folder, 0))
		t.Error("a pool can be mounted as the file system that was there before")
	}
}

// A file system that only blkid recognizes protects its device, too. Once it is
// overwritten, blkid no longer finds it.
func TestBlkidIsAsked(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "blkid")
	dev := loopDevice(t, 16<<20)
	f := get[*os.File](t)(os.OpenFile(dev, os.O_RDWR, 0))
	defer f.Close()
	const ufs = 256<<10 + 1372 // offset of UFS's magic number in one of its layouts
	get[int](t)(f.WriteAt([]byte("\x19\x01\x54\x19"), ufs))
	must(t, f.Sync())
	checkSays(t, "create", createFile(dev, fileOptions(0)), pmemlog.ErrForeign, "it holds ufs", "have it overwritten")
	overwrite := fileOptions(0)
	overwrite.Overwrite = true
	must(t, createFile(dev, overwrite))
	if err := createFile(dev, fileOptions(0)); !errors.Is(err, pmemlog.ErrExists) {
		t.Errorf("create over the pool: %v", err)
	}
}

func openFile(path string) error {
	p, err := pmemlog.OpenFilePool(path)
	if err == nil {
		err = p.Close()
	}
	return err
}

func createFile(path string, opts pmemlog.FormatOptions) error {
	p, err := pmemlog.CreateFilePool(path, opts)
	if err == nil {
		err = p.Close()
	}
	return err
}
