package disk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Tmpfs returns the folder of a new file system in memory of at most size bytes.
func Tmpfs(t *testing.T, size int64) string {
	t.Helper()
	return mount(t, "tmpfs", map[string]string{"source": "test", "size": fmt.Sprint(size)})
}

// Ramfs returns the folder of a new file system in memory without a size limit.
func Ramfs(t *testing.T) string {
	t.Helper()
	return mount(t, "ramfs", map[string]string{"source": "test"})
}

// Ext4 returns the folder of a new ext4 file system on a loop device of size bytes.
func Ext4(t *testing.T, size int64) string {
	t.Helper()
	return Ext4On(t, Loop(t, filepath.Join(t.TempDir(), "disk"), size))
}

// Ext4On creates an ext4 file system on a block device and returns its folder.
func Ext4On(t *testing.T, device string) string {
	t.Helper()
	run(t, "mkfs.ext4", "-q", "-F", "-m", "0", device)
	return mount(t, "ext4", map[string]string{"source": device})
}

// Btrfs returns the folder of a new Btrfs of size bytes, at least 128 MiB, which compresses with zstd.
func Btrfs(t *testing.T, size int64) string {
	t.Helper()
	device := Loop(t, filepath.Join(t.TempDir(), "disk"), size)
	run(t, "mkfs.btrfs", "-q", "-f", device)
	return mount(t, "btrfs", map[string]string{"source": device, "compress-force": "zstd"})
}

// Ext4AfterPowerCut returns the folder of an ext4 file system as a power cut leaves it, with what its device has received. medium is the
// file behind the device. Call [ShutDown] before, which ends the writing.
func Ext4AfterPowerCut(t *testing.T, medium string) string {
	t.Helper()
	b, err := os.ReadFile(medium)
	if err != nil {
		t.Fatal(err)
	}
	device := Loop(t, filepath.Join(t.TempDir(), "disk"), int64(len(b)))
	if err := os.WriteFile(device, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return mount(t, "ext4", map[string]string{"source": device})
}

// Loop creates a file of size bytes at path and returns a block device that is backed by it.
func Loop(t *testing.T, path string, size int64) string {
	t.Helper()
	back, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer back.Close()
	if err := back.Truncate(size); err != nil {
		t.Fatal(err)
	}
	ctl, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		Lacks(t, "loop devices are not available: %v", err)
	}
	defer ctl.Close()
	for range 20 { // another process may take the free device first
		n, err := unix.IoctlRetInt(int(ctl.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			Lacks(t, "no loop device is available: %v", err)
		}
		dev, err := os.OpenFile(fmt.Sprintf("/dev/loop%d", n), os.O_RDWR, 0)
		if err != nil {
			Lacks(t, "no loop device is available: %v", err)
		}
		config := unix.LoopConfig{Fd: uint32(back.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
		if err = unix.IoctlLoopConfigure(int(dev.Fd()), &config); err == nil {
			t.Cleanup(func() { _ = dev.Close() }) // the kernel then releases the loop device
			return dev.Name()
		}
		_ = dev.Close() // another process uses it
		if !errors.Is(err, unix.EBUSY) {
			Lacks(t, "can't configure a loop device: %v", err)
		}
	}
	Lacks(t, "other processes keep taking the free loop devices")
	return ""
}

// mount creates a file system without mounting it at a path, and returns its folder in /proc.
func mount(t *testing.T, kind string, options map[string]string) string {
	t.Helper()
	fs, err := unix.Fsopen(kind, unix.FSOPEN_CLOEXEC)
	if err != nil {
		Lacks(t, "can't mount %s: %v", kind, err)
	}
	defer func() { _ = unix.Close(fs) }()
	for key, value := range options {
		if err := unix.FsconfigSetString(fs, key, value); err != nil {
			t.Fatalf("%s: %s=%s: %v", kind, key, value, err)
		}
	}
	if err := unix.FsconfigCreate(fs); err != nil {
		Lacks(t, "can't mount %s: %v", kind, err)
	}
	at, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, 0)
	if err != nil {
		Lacks(t, "can't mount %s: %v", kind, err)
	}
	t.Cleanup(func() { _ = unix.Close(at) })
	return fmt.Sprintf("/proc/%d/fd/%d/", os.Getpid(), at)
}

// ReadOnly makes the file system of a folder read-only.
func ReadOnly(t *testing.T, folder string) {
	t.Helper()
	if err := unix.MountSetattr(unix.AT_FDCWD, folder, 0, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
		t.Fatalf("make %s read-only: %v", folder, err)
	}
}

// ShutDown makes the file system of a folder refuse all operations, as after a fatal error.
func ShutDown(t *testing.T, folder string) {
	t.Helper()
	const shutdown = 0x8004587d // EXT4_IOC_SHUTDOWN, which is XFS_IOC_GOINGDOWN
	f, err := os.Open(folder)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := unix.IoctlSetPointerInt(int(f.Fd()), shutdown, 2); err != nil { // without flushing the journal
		t.Fatalf("shut down %s: %v", folder, err)
	}
}

// Freeze makes all writes to the file system of a folder hang, until thaw is called or the test ends.
func Freeze(t *testing.T, folder string) (thaw func()) {
	t.Helper()
	const freezeCall, thawCall = 0xc0045877, 0xc0045878 // FIFREEZE, FITHAW
	f, err := os.Open(folder)
	if err != nil {
		t.Fatal(err)
	}
	thaw = sync.OnceFunc(func() {
		if err := errors.Join(unix.IoctlSetInt(int(f.Fd()), thawCall, 0), f.Close()); err != nil {
			t.Errorf("thaw %s: %v", folder, err)
		}
	})
	t.Cleanup(thaw)
	if err := unix.IoctlSetInt(int(f.Fd()), freezeCall, 0); err != nil {
		t.Fatalf("freeze %s: %v", folder, err)
	}
	return thaw
}

// Tool returns the path of a tool. If it is not installed, Tool skips the test, or fails it
// under GRAVEN_REQUIRE=all.
func Tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Lacks(t, "%s is not on the PATH", name)
	}
	return path
}

// Lacks skips a test that needs something of the machine, and fails it under GRAVEN_REQUIRE=all.
func Lacks(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("GRAVEN_REQUIRE") == "all" {
		t.Fatalf(format+", but GRAVEN_REQUIRE=all requires every test to run", args...)
	}
	t.Skipf(format, args...)
}

// run runs a tool and fails the test if the tool fails.
func run(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(Tool(t, name), args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", name, err, out)
	}
}
