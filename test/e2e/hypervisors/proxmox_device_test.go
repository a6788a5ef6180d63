package hypervisors

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/frontend/kernel"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// playedDevice stands in for a disk of `graven volume attach`, which needs a kernel with nbd. It is a loop device on nbdfuse, so
// its cache and its file systems are the kernel's.
type playedDevice struct {
	loop     *os.File // the kernel removes the device when this and all other users have closed it
	fuse     *e2e.Process
	identity kernel.Identity
}

// newProxmoxWithDevices is newProxmox for the tests of block devices.
func newProxmoxWithDevices(t *testing.T) *proxmox {
	t.Helper()
	p := newProxmox(t, e2e.LongLease)
	for _, tool := range []string{"nbdfuse", "nbdinfo", "unshare", "blockdev", "mkfs.ext4", "e2fsck", "resize2fs"} {
		disk.Tool(t, tool)
	}
	for _, path := range []string{"/dev/fuse", "/dev/loop-control"} {
		if err := unix.Access(path, unix.W_OK); err != nil {
			disk.Lacks(t, "%s: %v", path, err)
		}
	}
	return p
}

func (p *proxmox) nodeWithDevices(name string, apiVersion int) *proxmoxNode {
	p.t.Helper()
	n := p.node(name, apiVersion)
	n.install("blockdev", "bin")
	return n
}

// kernel does what `graven volume attach` or `detach` would, and returns the exit status and the output.
func (n *proxmoxNode) kernel(args []string) string {
	n.t.Helper()
	var result any = struct{}{}
	var err error
	if args[0] == "attach" {
		result, err = n.attachDevice(args[1], slices.Contains(args, "--driver=nbd"))
	} else {
		err = n.detachDevice(args[1], slices.Contains(args, "--force"))
	}
	if err != nil {
		return "1\n" + n.encode(map[string]string{"detail": err.Error()})
	}
	return "0\n" + n.encode(result)
}

// attached is what `volume attach -o json` prints.
type attached struct {
	Volume string `json:"volume"`
	Device string `json:"device"`
	Link   string `json:"link"`
	Size   uint64 `json:"size_bytes"`
}

func (n *proxmoxNode) deviceFolder(volume string) string {
	return filepath.Join(n.root, string(socket.DiskOf(volume)))
}

// attachDevice makes a device. It replaces a device that a keeper would give up, and only the driver nbd lets a device grow.
func (n *proxmoxNode) attachDevice(volume string, grows bool) (a attached, err error) {
	n.t.Helper()
	path, err := socket.Path(n.socket(volume), volume)
	n.check(err)
	info := e2e.StartProgram(n.t, nil, "nbdinfo", "--size", socket.Export{Volume: volume, Socket: path}.URI())
	if info.Exit(n.t) != 0 {
		return a, errors.New(info.Stderr())
	}
	size, err := strconv.ParseUint(strings.TrimSpace(info.Stdout()), 10, 64)
	n.check(err)
	gateway, err := socket.ReadRecord(path)
	n.check(err)
	identity := kernel.Identity{VolumeID: gateway.VolumeID, Memory: uint64(gateway.MemoryID), Departures: gateway.Departures}

	d := n.devices[volume]
	if d != nil && d.identity != identity {
		n.check(n.detachDevice(volume, true))
		d = nil
	}
	link := filepath.Join(n.deviceFolder(volume), "disk")
	if d == nil {
		d = n.newDevice(volume, path, size)
		d.identity, n.devices[volume] = identity, d
		n.check(errors.Join(os.MkdirAll(n.deviceFolder(volume), 0o700), os.Symlink(d.loop.Name(), link)))
	} else if grows {
		status, err := unix.IoctlLoopGetStatus64(int(d.loop.Fd()))
		n.check(err)
		if status.Sizelimit != size {
			status.Sizelimit = size
			n.check(unix.IoctlLoopSetStatus64(int(d.loop.Fd()), status))
		}
	}
	return attached{Volume: volume, Device: d.loop.Name(), Link: link, Size: size}, nil
}

func (n *proxmoxNode) newDevice(volume, gateway string, size uint64) *playedDevice {
	n.t.Helper()
	dir := n.t.TempDir()
	// The mount ends with its namespace.
	d := &playedDevice{fuse: e2e.StartProgram(n.t, nil, "unshare", "--mount", "nbdfuse", "--pidfile", dir+".pid", dir+"/disk",
		"--command", e2e.Path("deploy/proxmox/test/keeper"), gateway, volume)}
	var pid []byte
	await.Until(n.t, d.fuse.Stderr, func() bool {
		pid, _ = os.ReadFile(dir + ".pid") // it may not be there yet
		return len(pid) > 0
	})
	file, err := os.OpenFile(fmt.Sprintf("/proc/%s/root%s/disk", bytes.TrimSpace(pid), dir), os.O_RDWR, 0)
	n.check(err)
	defer file.Close()
	control, err := os.Open("/dev/loop-control")
	n.check(err)
	defer control.Close()
	config := unix.LoopConfig{Fd: uint32(file.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR, Sizelimit: size}}
	await.Until(n.t, func() string { return fmt.Sprint("no loop device: ", err) }, func() bool { // another process may take the free device first
		var index int
		index, err = unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		n.check(err)
		if d.loop, err = os.OpenFile(fmt.Sprintf("/dev/loop%d", index), os.O_RDWR, 0); err != nil {
			return false
		}
		if err = unix.IoctlLoopConfigure(int(d.loop.Fd()), &config); err != nil {
			_ = d.loop.Close()
		}
		return err == nil
	})
	n.t.Cleanup(func() { _ = d.close() }) // it is usually closed
	return d
}

// close leaves no read-only flag to the next user of the loop device, who may be another test.
func (d *playedDevice) close() error {
	_ = unix.IoctlSetPointerInt(int(d.loop.Fd()), unix.BLKROSET, 0) // only fails if it is closed
	return d.loop.Close()
}

func (n *proxmoxNode) detachDevice(volume string, force bool) error {
	n.t.Helper()
	d := n.devices[volume]
	if d == nil {
		return nil
	}
	if !force {
		if isClaimed(d.loop.Name()) {
			return fmt.Errorf("%s is %w: it is mounted or open", d.loop.Name(), kernel.ErrBusy)
		}
		_ = d.loop.Sync() // it fails for a disk that is lost
	}
	n.check(d.close())
	d.fuse.Send(n.t, syscall.SIGKILL)
	d.fuse.Exit(n.t)
	delete(n.devices, volume)
	return os.RemoveAll(n.deviceFolder(volume))
}

// isClaimed finds mounts, and the users that open a device exclusively, as those of the tests do.
func isClaimed(device string) bool {
	f, err := os.OpenFile(device, os.O_RDONLY|unix.O_EXCL, 0)
	if err == nil {
		_ = f.Close() // only read
	}
	return errors.Is(err, unix.EBUSY)
}

func (n *proxmoxNode) hasDevices(want int) {
	n.t.Helper()
	if len(n.devices) != want {
		n.t.Fatalf("%s has the devices %v, want %d", n.name, n.devices, want)
	}
}

// mapped returns the device of a disk or a snapshot. Proxmox activates it before.
func (n *proxmoxNode) mapped(volid string, snapshot any) string {
	n.t.Helper()
	n.call("activate_volumes", []string{volid}, snapshot)
	return fmt.Sprint(n.call("map_volume", volid, snapshot))
}

// mounted is a file system that is mounted at no path, so that it ends with the test.
type mounted struct {
	*proxmox
	device string
	root   *os.File
}

func (p *proxmox) mountDevice(device string, flags ...string) *mounted {
	p.t.Helper()
	fs, err := unix.Fsopen("ext4", unix.FSOPEN_CLOEXEC)
	p.check(err)
	defer func() { _ = unix.Close(fs) }()
	p.check(unix.FsconfigSetString(fs, "source", device))
	for _, flag := range flags {
		p.check(unix.FsconfigSetFlag(fs, flag))
	}
	p.check(unix.FsconfigCreate(fs))
	root, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, 0)
	p.check(err)
	m := &mounted{p, device, os.NewFile(uintptr(root), device)}
	p.t.Cleanup(func() { _ = m.root.Close() }) // it is usually closed
	return m
}

func (m *mounted) file(name string) string {
	return fmt.Sprintf("/proc/self/fd/%d/%s", m.root.Fd(), name)
}

// write leaves the text in the kernel's cache.
func (m *mounted) write(text string) {
	m.t.Helper()
	m.check(os.WriteFile(m.file("data"), []byte(text), 0o600))
}

func (m *mounted) sync() error {
	f, err := os.Open(m.file("data"))
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (m *mounted) has(want string) {
	m.t.Helper()
	if got, err := os.ReadFile(m.file("data")); string(got) != want {
		m.t.Fatalf("%s has %q, want %q; %v", m.device, got, want, err)
	}
}

// freeze freezes or thaws the file system.
func (m *mounted) freeze(frozen bool) {
	m.t.Helper()
	request := map[bool]uint{true: 0xc0045877, false: 0xc0045878}[frozen] // FIFREEZE, FITHAW
	f, err := os.Open(m.file(""))
	m.check(err)
	m.check(errors.Join(unix.IoctlSetInt(int(f.Fd()), request, 0), f.Close()))
}

func (m *mounted) unmount() {
	m.t.Helper()
	m.release(m.root)
}

// release closes a file that claims a device. A process that is being started has a copy of the descriptor for a moment.
func (p *proxmox) release(f *os.File) {
	p.t.Helper()
	device := f.Name()
	p.check(f.Close())
	await.Until(p.t, func() string { return device + " is in use" }, func() bool { return !isClaimed(device) })
}
