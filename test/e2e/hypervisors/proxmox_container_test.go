package hypervisors

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testport"
)

// format allocates a container's disk. Proxmox also turns on the multi-mount protection, which would make mounts wait for seconds.
func (n *proxmoxNode) format(vmid int) (volid string) {
	n.t.Helper()
	volid = fmt.Sprint(n.call("vdisk_alloc", "gv", vmid, "raw", nil, 16384))
	e2e.Output(n.t, "mkfs.ext4", "-q", "-b", "4096", n.mapped(volid, nil))
	return volid
}

// mount mounts a container's disk, as its start does. Snapshots and templates are read-only.
func (n *proxmoxNode) mount(volid string, snapshot any) *mounted {
	n.t.Helper()
	if snapshot != nil || !strings.Contains(volid, "vm-") {
		return n.mountDevice(n.mapped(volid, snapshot), "ro", "noload")
	}
	return n.mountDevice(n.mapped(volid, nil))
}

// snapshot takes a snapshot of a running container.
func (n *proxmoxNode) snapshot(m *mounted, volid, name string) {
	n.t.Helper()
	m.freeze(true)
	defer m.freeze(false)
	n.call("volume_snapshot", volid, name)
}

// hasViews checks how many temporary clones the cluster has.
func (p *proxmox) hasViews(want int) {
	p.t.Helper()
	list, err := apicall.Decoded[openapi.VolumeList]([]byte(e2e.Must(p.t, "volume", "ls", "--api", p.API, "-o", "json")))
	p.check(err)
	if views := slices.DeleteFunc(list.Items, func(v openapi.Volume) bool { return !strings.HasPrefix(v.Name, "view.") }); len(views) != want {
		p.t.Fatalf("%d views, want %d", len(views), want)
	}
}

func (p *proxmox) hasSize(device string, want int64) {
	p.t.Helper()
	f, err := os.Open(device)
	p.check(err)
	defer f.Close()
	if size, err := f.Seek(0, io.SeekEnd); size != want {
		p.t.Fatalf("%s has %d bytes, want %d; %v", device, size, want, err)
	}
}

// A container from pct create to pct destroy.
func TestProxmoxContainer(t *testing.T) {
	p := newProxmoxWithDevices(t)
	n := p.nodeWithDevices("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	content := n.call("plugindata", nil).(map[string]any)["content"]
	if got := p.encode(content); got != `[{"images":1,"rootdir":1},{"images":1}]` {
		t.Errorf("the possible and the default content are %s", got)
	}

	t.Log("create, start")
	volid := n.format(100)
	root := n.mount(volid, nil)
	root.write("created")
	root.unmount()
	n.deactivate(volid)
	n.hasDevices(0)
	n.hasGateways(0)
	p.hasHosts("vm-100-disk-0", "")
	root = n.mount(volid, nil)
	root.has("created")

	t.Log("snapshot and resize while it runs")
	root.write("saved")
	n.snapshot(root, volid, "Saved")
	n.activate(volid)
	n.call("volume_resize", volid, 32<<20, 0)
	n.returns(root.device, "map_volume", volid)
	p.hasSize(root.device, 32<<20)
	root.write("discarded")
	n.poll()
	n.refuses("is in use on this node", "volume_snapshot_rollback", volid, "Saved")
	n.refuses("is in use on this node", "vdisk_free", volid)
	p.check(root.sync())

	t.Log("stop, resize, fsck")
	root.unmount()
	n.deactivate(volid)
	n.activate(volid)
	n.call("volume_resize", volid, 48<<20, 0)
	device := fmt.Sprint(n.call("map_volume", volid))
	p.hasSize(device, 48<<20)
	e2e.Output(t, "e2fsck", "-f", "-y", device)
	e2e.Output(t, "resize2fs", device)
	n.call("unmap_volume", volid)
	n.hasDevices(0)
	e2e.Output(t, "e2fsck", "-f", "-n", n.mapped(volid, nil))
	n.call("unmap_volume", volid)
	n.deactivate(volid)

	t.Log("pct unmount leaves the device, whose cache must not outlast a rollback")
	root = n.mount(volid, nil)
	root.has("discarded")
	root.unmount()
	n.call("volume_snapshot_rollback", volid, "Saved")
	n.hasDevices(0)
	root = n.mount(volid, nil)
	root.has("saved")
	p.hasSize(root.device, 16<<20)
	root.unmount()

	t.Log("move the volume to another container, destroy")
	n.returns("gv:vm-101-disk-0", "rename_volume", volid, 101)
	root = n.mount("gv:vm-101-disk-0", nil)
	root.has("saved")
	root.unmount()
	n.call("vdisk_free", "gv:vm-101-disk-0")
	n.hasDevices(0)
	n.hasGateways(0)
	n.hasDisks("gv", nil)
}

// A backup in snapshot mode mounts the snapshot vzdump, and deletes it without a deactivation.
func TestProxmoxContainerBackup(t *testing.T) {
	p := newProxmoxWithDevices(t)
	n := p.nodeWithDevices("a", 11)
	p.vms[100] = "a"
	volid := n.format(100)
	root := n.mount(volid, nil)
	root.write("monday")
	n.snapshot(root, volid, "vzdump")
	root.write("tuesday")
	monday := n.mount(volid, "vzdump")
	monday.has("monday")
	n.hasDisks("gv", nil, volid)

	t.Log("the unmount is lazy, and the next backup has a snapshot of the same name")
	n.call("volume_snapshot_delete", volid, "vzdump")
	n.poll()
	monday.has("monday")
	n.snapshot(root, volid, "vzdump")
	tuesday := n.mount(volid, "vzdump")
	tuesday.has("tuesday")
	p.hasViews(2)
	monday.unmount()
	tuesday.unmount()
	n.call("volume_snapshot_delete", volid, "vzdump")
	p.hasViews(0)
	n.hasGateways(1)
	if left, _ := filepath.Glob(filepath.Join(n.root, "run", "*view.*")); len(left) > 0 {
		t.Errorf("%v are left", left)
	}

	t.Log("a full clone to another node deactivates the snapshot, but not the disk")
	n.snapshot(root, volid, "Ready")
	n.mount(volid, "Ready").unmount()
	n.call("deactivate_volumes", []string{volid}, "Ready")
	p.hasViews(0)
	root.write("wednesday")
	p.check(root.sync())

	t.Log("the node is reset during a backup")
	n.mapped(volid, "Ready")
	root.unmount()
	for volume := range n.devices {
		p.check(n.detachDevice(volume, true))
		n.crash(volume)
	}
	p.check(os.RemoveAll(filepath.Join(n.root, "run")))
	p.check(os.Mkdir(filepath.Join(n.root, "run"), 0o700))
	await.Until(t, func() string { return "the view stays" }, func() bool { // its lease has to expire
		_, said := n.try("status", "gv", p.storages["gv"])
		return said == ""
	})
	p.hasViews(0)
	n.mount(volid, nil).has("wednesday")
}

// A container becomes a template, which is cloned in both ways.
func TestProxmoxContainerTemplate(t *testing.T) {
	p := newProxmoxWithDevices(t)
	a, b := p.nodeWithDevices("a", 15), p.nodeWithDevices("b", 11)
	p.vms[100], p.vms[101] = "a", "a"
	const base, linked = "gv:base-100-disk-0", "gv:base-100-disk-0/vm-101-disk-0"
	volid := a.format(100)
	root := a.mount(volid, nil)
	root.write("golden")
	root.unmount()
	a.activate(volid)
	a.returns(base, "vdisk_create_base", volid)
	a.hasDevices(0)

	t.Log("a full clone has got the device, and has not mounted it yet")
	a.activate(base)
	input, end, err := os.Pipe()
	p.check(err)
	defer input.Close()
	defer end.Close()
	task := a.begin(input, "map_volume", base)
	a.poll()
	b.poll()
	p.hasViews(1)

	t.Log("a second full clone ends meanwhile")
	source := a.mount(base, nil)
	source.has("golden")
	if !strings.Contains(task.Stdout(), `"`+source.device+`"`) {
		t.Errorf("the clones have the devices %s and %s", task.Stdout(), source.device)
	}
	source.unmount()
	if f, err := os.OpenFile(source.device, os.O_WRONLY, 0); err == nil {
		if _, err = f.WriteString("x"); errors.Join(err, f.Close()) == nil {
			t.Error("a template can be written to")
		}
	}
	a.deactivate(base)
	a.hasDevices(1)
	p.check(end.Close())
	task.Exit(t)
	a.poll()
	p.hasViews(0)
	a.hasGateways(0)

	t.Log("a linked clone gets its host name, and goes to another node")
	a.activate(base)
	a.returns(linked, "vdisk_clone", base, 101)
	root = a.mount(linked, nil)
	root.has("golden")
	root.write("clone")
	root.unmount()
	a.deactivate(linked)
	p.vms[101] = "b"
	root = b.mount(linked, nil)
	root.has("clone")
	root.unmount()
	b.call("vdisk_free", linked)

	t.Log("the template is backed up and destroyed")
	source = a.mount(base, nil)
	source.has("golden")
	source.unmount()
	a.call("vdisk_free", base)
	p.hasViews(0)
	a.hasGateways(0)
}

// A container migrates, and loses its node.
func TestProxmoxContainerMigration(t *testing.T) {
	p := newProxmoxWithDevices(t)
	a, b := p.nodeWithDevices("a", 11), p.nodeWithDevices("b", 15)
	const volume = "vm-100-disk-0"
	p.vms[100] = "a"
	volid := a.format(100)
	root := a.mount(volid, nil)
	root.write("on a")
	b.refuses("it is on host a", "map_volume", volid)

	t.Log("a mount is left in another namespace, and has cached data: the migration must fail")
	a.refuses("is in use on this node", "deactivate_volumes", []string{volid})
	a.poll()
	root.unmount()
	a.poll()
	a.hasDevices(0)
	p.hasHosts(volume, "")
	p.vms[100] = "b"
	root = b.mount(volid, nil)
	root.has("on a")
	root.write("on b")
	p.check(root.sync())

	t.Log("b is cut off, and HA recovers the container on a")
	p.vms[100] = "a"
	recovered := a.mount(volid, nil)
	recovered.has("on b")
	root.write("lost")
	if root.sync() == nil {
		t.Error("the container on the lost node can write")
	}
	p.vms[100] = "b" // only the record says that the volume has moved, as after a restore of etcd
	b.poll()
	b.hasDevices(1)
	p.vms[100] = "a"
	b.poll()
	b.hasDevices(0)
	b.hasGateways(0)
	p.check(root.root.Close())
	recovered.write("recovered")
	recovered.unmount()

	t.Log("the stopped container goes to b and back, while a still has a device")
	p.vms[100] = "b"
	root = b.mount(volid, nil)
	root.has("recovered")
	root.write("on b again")
	root.unmount()
	p.vms[100] = "a"
	root = a.mount(volid, nil)
	root.has("on b again")
	p.hasHosts(volume, "a")

	t.Log("the container restarts without the control plane")
	root.unmount()
	a.useAPI("http://" + testport.Reserve(t))
	a.warns("without the control plane", "activate_volumes", []string{volid})
	a.returns(root.device, "map_volume", volid)
}

// playedTPM uses a device as swtpm does: it keeps the device open, and goes through the kernel's cache.
type playedTPM struct {
	*proxmox
	*os.File
}

func (n *proxmoxNode) startTPM(volid string) playedTPM {
	n.t.Helper()
	f, err := os.OpenFile(n.mapped(volid, nil), os.O_RDWR|unix.O_EXCL|unix.O_NOFOLLOW, 0)
	n.check(err)
	n.t.Cleanup(func() { _ = f.Close() }) // it is usually closed
	return playedTPM{n.proxmox, f}
}

// cache fills the state with a byte, and does not wait for the disk.
func (tpm playedTPM) cache(b byte) {
	tpm.t.Helper()
	_, err := tpm.WriteAt(slices.Repeat([]byte{b}, 8192), 0)
	tpm.check(err)
}

func (tpm playedTPM) store(b byte) error {
	tpm.t.Helper()
	tpm.cache(b)
	return tpm.Sync()
}

func (tpm playedTPM) has(b byte) {
	tpm.t.Helper()
	got := make([]byte, 8192)
	_, err := tpm.ReadAt(got, 0)
	tpm.check(err)
	e2e.Compare(tpm.t, got, slices.Repeat([]byte{b}, 8192))
}

// The TPM state of a VM that is backed up, migrates, and fails to.
func TestProxmoxTPM(t *testing.T) {
	p := newProxmoxWithDevices(t)
	a, b := p.nodeWithDevices("a", 11), p.nodeWithDevices("b", 15)
	const volid, volume = "gv:vm-100-disk-0", "vm-100-disk-0"
	p.vms[100] = "a"
	stop := func(n *proxmoxNode, tpm playedTPM) {
		t.Helper()
		p.release(tpm.File)
		n.deactivate(volid)
		n.hasDevices(0)
		n.hasGateways(0)
	}
	arrive := func(n, from *proxmoxNode) playedTPM {
		t.Helper()
		n.from = from.name
		defer func() { n.from = "" }()
		return n.startTPM(volid)
	}
	a.call("vdisk_alloc", "gv", 100, "raw", nil, 4096)
	tpm := a.startTPM(volid)

	t.Log("a backup and a snapshot have what the kernel has cached")
	tpm.cache(1)
	a.activate(volid)
	a.io(a.path(volid, nil), "read -P 1 0 8k")
	tpm.cache(2)
	a.call("volume_snapshot", volid, "s")
	a.io(a.path(volid, "s"), "read -P 2 0 8k")

	t.Log("a migration fails early")
	target := arrive(b, a)
	target.has(2)
	a.activate(volid)
	p.hasHosts(volume, "a b")
	p.check(tpm.store(3))
	stop(b, target)
	p.check(tpm.store(4))

	t.Log("the target stores the state that QEMU has sent, and the source's swtpm can't overwrite it when it ends")
	target = arrive(b, a)
	p.check(tpm.store(5))
	p.check(target.store(5))
	b.returns(target.Name(), "map_volume", volid)
	p.vms[100] = "b"
	p.check(target.store(6))
	if tpm.store(5) == nil {
		t.Error("the source can write")
	}
	stop(a, tpm)
	p.hasHosts(volume, "b")
	b.io(b.path(volid, nil), "read -P 6 0 8k")

	t.Log("a migration fails after the target has stored the state: the VM has to be restarted")
	tpm, target = target, arrive(a, b)
	p.check(target.store(6))
	stop(a, target)
	if tpm.store(7) == nil {
		t.Error("the source can write")
	}
	stop(b, tpm)
	tpm = b.startTPM(volid)
	tpm.has(6)
	p.check(tpm.store(8))
}

func TestProxmoxGuestsStopBeforeTheirDisks(t *testing.T) {
	t.Parallel()
	for _, unit := range []string{"pve-guests", "pve-ha-lrm", "lxc"} {
		if !e2e.UnitHas(t, e2e.Path("deploy/proxmox/disk.conf"), "Before", unit+".service") {
			t.Errorf("a disk can be stopped before %s", unit)
		}
	}
}

// While a node shuts down, the service that stops the guests detaches their disks, whose units are to be stopped after that service.
func TestProxmoxDetachDuringShutdown(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"sh", "mount", "unshare"} {
		disk.Tool(t, tool)
	}
	inside := []string{"--map-root-user", "--mount", "sh", "-ec"}
	if out, err := exec.CommandContext(t.Context(), "unshare", append(inside, "mount -t tmpfs test /run")...).CombinedOutput(); err != nil {
		disk.Lacks(t, "no namespace: %v: %s", err, out)
	}
	stops := e2e.Output(t, "unshare", append(inside, `mount -t tmpfs test /run
		mkdir -p /run/systemd/system /run/graven/disks/proxmox-test
		echo '{"driver": "nbd", "socket": "/run/graven-proxmox-test/proxmox-test.sock", "owns_gateway": true}' >/run/graven/disks/proxmox-test/record.json
		printf '#!/bin/sh\necho "$*" >>/run/asked\n' >/run/systemctl && chmod +x /run/systemctl
		PATH=/run:$PATH graven volume detach proxmox-test >&2
		cat /run/asked`)...)
	for _, unit := range []string{"graven-disk", "graven-volume"} {
		if !strings.Contains(stops, "stop "+unit+"@proxmox-test.service --job-mode=ignore-dependencies\n") {
			t.Errorf("the stop of %s waits for its caller:\n%s", unit, stops)
		}
	}
}
