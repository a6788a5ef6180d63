package hypervisors

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testport"
)

// A VM becomes a template, which is cloned in each way, and all are destroyed.
func TestProxmoxTemplates(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	a, b := p.node("a", 15), p.node("b", 11)
	const first, base, linked = "gv:vm-100-disk-0", "gv:base-100-disk-0", "gv:base-100-disk-0/vm-101-disk-0"
	p.vms[100], p.vms[101], p.vms[102], p.vms[103] = "a", "b", "a", "b"

	a.returns(first, "vdisk_alloc", "gv", 100, "raw", nil, 8191)
	a.returns(8<<20, "volume_size_info", first)
	a.activate(first) // as for an import, after which Proxmox leaves it active
	a.io(a.path(first, nil), "write -P 1 0 1M")
	a.refuses("vm-100-disk-9", "vdisk_create_base", "gv:vm-100-disk-9")
	a.returns(base, "vdisk_create_base", first)
	a.ranUnlocked("takeover", "snapshot")
	a.hasGateways(0)
	p.hasHosts("base-100-disk-0", "")
	a.returns(1, "volume_has_feature", "clone", base)
	a.returns(nil, "volume_has_feature", "snapshot", base)

	a.activate(base)
	a.returns(linked, "vdisk_clone", base, 101)
	a.returns("gv:vm-102-disk-0", "vdisk_alloc", "gv", 102, "raw", nil, 8192)
	a.activate("gv:vm-102-disk-0")
	full, template := a.path("gv:vm-102-disk-0", nil), a.path(base, nil)
	e2e.Output(t, "qemu-img", "convert", "-n", "-f", "raw", "-O", "raw", template, full)
	a.io(full, "read -P 1 0 1M", "read -P 0 1M 7M")
	if writer := e2e.StartProgram(t, nil, "qemu-io", "-f", "raw", "-c", "write 0 4k", template); writer.Exit(t) == 0 {
		t.Error("a template can be written to")
	}
	a.refuses("keeps its size", "volume_resize", base, 16<<20, 0)

	vm := b.startVM(101, linked)
	vm.io("read -P 1 0 1M", "write -P 2 0 4k")
	a.io(template, "read -P 1 0 1M")
	b.refuses("needs a template or a snapshot", "vdisk_clone", linked, 103)
	b.call("volume_snapshot", linked, "Ready")
	vm.io("write -P 3 0 4k")
	b.call("activate_volumes", []string{linked}, "Ready")
	b.io(b.path(linked, "Ready"), "read -P 2 0 4k")
	b.returns("gv:vm-103-disk-0", "vdisk_clone", linked, 103, "Ready")
	b.activate("gv:vm-103-disk-0")
	b.io(b.path("gv:vm-103-disk-0", nil), "read -P 2 0 4k", "read -P 1 4k 4k")
	b.call("deactivate_volumes", []string{linked}, "Ready")
	vm.io("read -P 3 0 4k")
	b.refuses("is in use on this node", "vdisk_free", linked)
	vm.stop()

	const reassigned = "gv:base-100-disk-0/vm-103-disk-1"
	b.returns(reassigned, "rename_volume", linked, 103)
	b.hasDisks("gv", 103, "gv:vm-103-disk-0", reassigned)
	a.refuses("in use by linked clones", "vdisk_free", base)

	// VM 102 has migrated while it was off, and its gateway is still on a.
	b.refuses("it is on host a", "vdisk_free", "gv:vm-102-disk-0")
	p.vms[102] = "b"
	for _, volid := range []string{"gv:vm-102-disk-0", reassigned, "gv:vm-103-disk-0"} {
		b.call("vdisk_free", volid)
	}
	a.poll()
	a.hasGateways(1)
	a.call("vdisk_free", base)
	a.hasDisks("gv", nil)

	// The next VM with that ID gets an empty disk.
	a.returns(first, "vdisk_alloc", "gv", 100, "raw", nil, 8192)
	a.activate(first)
	a.io(a.path(first, nil), "read -P 0 0 1M")
	a.deactivate(first)
	a.hasGateways(0)
	b.hasGateways(0)
}

// What is done to a running VM, with -drive as in Proxmox VE 8.4 and with -blockdev.
func TestProxmoxRunningVM(t *testing.T) {
	p := newProxmox(t, e2e.ShortLease)
	const volid, volume, ram, fleece = "gv:vm-100-disk-0", "vm-100-disk-0", "gv:vm-100-state-BeforeUpgrade", "gv:vm-100-fleece-0"
	for _, n := range []*proxmoxNode{p.node("a", 11), p.node("b", 15)} {
		p.vms[100] = n.name
		n.call("vdisk_alloc", "gv", 100, "raw", nil, 8192)
		vm := n.startVM(100, volid)
		vm.io("write -P 1 0 1M")

		// The guest's request waits for the next gateway.
		n.crash(volume)
		n.check(vm.qmp("human-monitor-command", map[string]any{"command-line": `qemu-io -d disk/virtio-backend "aio_write -P 2 1M 4k"`}, nil))
		n.systemd([]string{"start", volume})
		vm.Await(t, `wrote 4096/4096 bytes at offset 1048576\n.*ops/sec`)

		n.returns(ram, "vdisk_alloc", "gv", 100, "raw", strings.TrimPrefix(ram, "gv:"), 4096)
		n.activate(ram)
		n.io(n.path(ram, nil), "write -P 9 0 1M")
		n.call("volume_snapshot", volid, "BeforeUpgrade")
		n.deactivate(ram)
		n.hasDisks("gv", 100, volid, ram)

		const size = 16<<20 + 1024 // Proxmox rounds to KiB
		n.call("volume_resize", volid, size, 1)
		var devices []struct {
			Inserted struct {
				Node string `json:"node-name"`
			}
		}
		n.check(vm.qmp("query-block", nil, &devices))
		n.check(vm.qmp("block_resize", map[string]any{"node-name": devices[0].Inserted.Node, "size": size}, nil))
		vm.io("write -P 3 15M 1M", "write -P 3 0 4k")

		// A backup deletes its fleecing image without a deactivation.
		n.activate(volid)
		n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-fleece-0", 16384)
		n.activate(fleece)
		n.io(n.path(fleece, nil), "read -P 0 0 4k", "write -P 8 0 4k")
		n.call("vdisk_free", fleece)
		n.hasGateways(1)

		n.refuses("has no snapshot Other", "volume_rollback_is_possible", volid, "Other")
		n.returns(1, "volume_rollback_is_possible", volid, "BeforeUpgrade")
		vm.stop()
		n.call("volume_snapshot_rollback", volid, "BeforeUpgrade")
		n.returns(8<<20, "volume_size_info", volid)
		n.call("activate_volumes", []string{volid, ram})
		n.io(n.path(ram, nil), "read -P 9 0 1M")
		n.io(n.path(volid, nil), "read -P 1 0 1M", "read -P 2 1M 4k")
		for range 2 { // Proxmox repeats a deletion that has failed for another disk
			n.call("volume_snapshot_delete", volid, "BeforeUpgrade")
		}
		if count := p.Volume(volume).SnapshotCount; count != 0 {
			t.Errorf("%d snapshots are left", count)
		}
		n.call("vdisk_free", ram)
		n.call("vdisk_free", volid)
		n.hasGateways(0)
	}
}

// A VM migrates, fails to, and loses its node.
func TestProxmoxMigration(t *testing.T) {
	p := newProxmox(t, e2e.ShortLease)
	a, b, c := p.node("a", 11), p.node("b", 15), p.node("c", 15)
	const volid, volume = "gv:vm-100-disk-0", "vm-100-disk-0"
	p.vms[100] = "a"
	a.call("vdisk_alloc", "gv", 100, "raw", nil, 8192)
	vm := a.startVM(100, volid)
	vm.io("write -P 1 0 1M")

	b.refuses("it is on host a", "activate_volumes", []string{volid})
	b.hasGateways(0)

	// A migration that fails. An activation on its source changes nothing.
	target := b.startTarget(100, vm)
	a.activate(volid)
	p.hasHosts(volume, "a b")
	target.stop()
	p.hasHosts(volume, "a")
	vm.io("write -P 2 1M 1M")

	target = b.migrate(100, vm)
	target.io("read -P 2 1M 1M", "write -P 3 2M 1M")
	vm.stop()
	vm = target
	p.hasHosts(volume, "b")
	a.hasGateways(0)

	// The guest only reads, and the source is stopped while it can't reach the control plane.
	target = c.migrate(100, vm)
	target.io("read -P 3 2M 1M")
	vm.quit()
	b.useAPI("http://" + testport.Reserve(t))
	b.warns("is released later", "deactivate_volumes", []string{volid})
	b.useAPI(p.API)
	b.poll()
	p.hasHosts(volume, "c")
	vm = target
	vm.io("write -P 4 3M 1M")

	// A deactivation that is late leaves the gateway to its guest, even if that has not connected again since a restart.
	c.systemd([]string{"restart", volume})
	c.deactivate(volid)
	c.poll()
	c.hasGateways(1)
	c.activate(volid)
	vm.io("read -P 4 3M 1M")

	// Node c is cut off from Proxmox's cluster, and goes on as if it had the VM. HA starts that on a.
	p.vms[100] = "a"
	recovered := a.startVM(100, volid)
	recovered.io("read -P 1 0 1M", "read -P 4 3M 1M", "write -P 5 0 1M")
	if said, ok := vm.try("write -P 6 0 1M"); ok {
		t.Fatalf("the VM on the lost node can write: %s", said)
	}
	vm.quit()
	p.vms[100], c.quorate = "c", false
	c.refuses("it is on host a", "activate_volumes", []string{volid})
	p.vms[100], c.quorate = "a", true
	c.poll()
	c.hasGateways(0)
	a.poll()
	recovered.io("read -P 5 0 1M")
	recovered.quit()

	a.useAPI("http://" + testport.Reserve(t))
	a.warns("without the control plane", "activate_volumes", []string{volid})
	a.refuses("GRAVEN_API in /etc/graven/volume.env", "status", "gv", p.storages["gv"])
	a.useAPI(p.API)

	// Migrations while it is off leave the gateway on a, which serves it again afterwards.
	p.vms[100] = "b"
	b.activate(volid)
	b.io(b.path(volid, nil), "read -P 5 0 1M", "write -P 7 0 1M")
	p.vms[100] = "a"
	vm = a.startVM(100, volid)
	vm.io("read -P 7 0 1M")
	b.poll()
	b.hasGateways(0)
	vm.stop()
	p.hasHosts(volume, "")

	// A migration that copies a local disk to this storage.
	b.from = "a"
	b.call("vdisk_alloc", "gv", 100, "raw", nil, 8192)
	b.activate("gv:vm-100-disk-1")
	p.hasHosts("vm-100-disk-1", "b")

	// Its target is lost, whose gateway still has the lease.
	b.crash("vm-100-disk-1")
	a.call("vdisk_free", "gv:vm-100-disk-1")
	a.hasDisks("gv", nil, volid)
}

// Streams, a second storage, and bad input.
func TestProxmoxStorage(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100] = "a"

	second := map[string]any{"type": "graven"}
	n.refuses("the same disks as storage gv", "on_add_hook", "hv", second)
	second["graven_prefix"], second["graven_store"], second["graven_replicas"] = "h", filepath.Join(t.TempDir(), "a; $store"), 2
	p.check(os.Mkdir(second["graven_store"].(string), 0o700))
	n.call("on_add_hook", "hv", second)
	e2e.Must(t, "volume", "create", "far.vm-100-disk-0", "--size", "1MiB", "--capacity", "64MiB", "--api", p.API)
	taken := map[string]any{"type": "graven", "graven_prefix": "far"}
	n.refuses("another Proxmox cluster may use", "on_add_hook", "fv", taken)
	taken["graven_existing"] = 1
	n.call("on_add_hook", "fv", taken)
	e2e.Must(t, "volume", "rm", "far.vm-100-disk-0", "--yes", "--api", p.API)
	p.storages["hv"], p.takesRisks = second, true
	if id := n.call("get_identity", second, "hv").(string); len(id) != 36 || !strings.Contains(e2e.Must(t, "status", "--api", p.API, "-o", "json"), id) {
		t.Errorf("identity %q", id)
	}
	if space, said := n.try("status", "gv", p.storages["gv"]); len(space) != 4 || space[1] == 0.0 || space[0] != space[1].(float64)+space[2].(float64) {
		t.Errorf("total, free, used and active are %v: %s", space, said)
	}

	// The disk begins as a qcow2 image does.
	data := append([]byte("QFI\xfb\x00\x00\x00\x03"), e2e.RandomBytes(1, 1<<20-8)...)
	stream := append(binary.LittleEndian.AppendUint64(nil, uint64(len(data))), data...)
	in, out := filepath.Join(t.TempDir(), "in"), filepath.Join(t.TempDir(), "out")
	exports := func(volid string, want []byte) {
		t.Helper()
		n.call("volume_export", ">"+out, volid, "raw+size", nil, nil, 0)
		got, err := os.ReadFile(out)
		p.check(err)
		e2e.Compare(t, got, want)
	}
	e2e.WriteFile(t, in, string(stream))
	n.returns("hv:vm-100-disk-0", "volume_import", "<"+in, "hv:vm-100-disk-0", "raw+size", nil, nil, 0, 0)
	exports("hv:vm-100-disk-0", stream)
	if v := p.Volume("h.vm-100-disk-0"); v.SnapshotCount != 0 || !strings.Contains(v.Stores[0].URL, "store") || len(v.Log.Replicas) != 2 {
		t.Errorf("%+v", v)
	}
	n.hasGateways(0)
	n.refuses("exists already", "volume_import", "<"+in, "hv:vm-100-disk-0", "raw+size", nil, nil, 0, 0)
	n.refuses("without its snapshots", "volume_import", "<"+in, "gv:vm-100-disk-0", "raw+size", nil, nil, 1, 0)
	n.returns("gv:base-100-disk-0", "volume_import", "<"+in, "gv:base-100-disk-0", "raw+size", nil, nil, 0, 0)
	exports("gv:base-100-disk-0", stream)

	e2e.WriteFile(t, in, string(stream[:len(stream)/2]))
	n.refuses("has ended after", "volume_import", "<"+in, "gv:vm-100-disk-1", "raw+size", nil, nil, 0, 0)
	n.returns(nil, "free_image", "gv", p.storages["gv"], "vm-100-disk-1") // nothing is left of it
	e2e.WriteFile(t, in, string(binary.LittleEndian.AppendUint64(nil, 1024))+string(data[:1024]))
	n.returns("hv:vm-100-disk-1", "volume_import", "<"+in, "hv:vm-100-disk-0", "raw+size", nil, nil, 0, 1)
	exports("hv:vm-100-disk-1", bytes.Join([][]byte{binary.LittleEndian.AppendUint64(nil, 4096), data[:1024], make([]byte, 3072)}, nil))

	n.refuses("format raw", "vdisk_alloc", "gv", 100, "qcow2", nil, 4096)
	n.refuses("begin its name with vm-100-", "vdisk_alloc", "gv", 100, "raw", "vm-101-disk-0", 4096)
	n.refuses("not a valid name for a Graven disk", "vdisk_alloc", "gv", 100, "raw", "vm-100-a;b", 4096)
	n.refuses("shorter name", "vdisk_alloc", "gv", 100, "raw", "vm-100-"+strings.Repeat("a", 57), 4096)
	n.refuses("can't be a snapshot's name", "volume_snapshot", "hv:vm-100-disk-0", "--help")
	n.refuses("has no snapshot Other", "map_volume", "hv:vm-100-disk-0", "Other")

	// Names that differ only in case, and are too long for the usual socket.
	long := "vm-100-state-" + strings.Repeat("a", 27)
	for _, name := range []string{long + "Bb", long + "bB", "vm-100-cloudinit"} {
		n.call("vdisk_alloc", "gv", 100, "raw", name, 4096)
	}
	n.activate("gv:" + long + "Bb")
	n.io(n.path("gv:"+long+"Bb", nil), "write 0 4k")
	n.hasDisks("gv", nil, "gv:base-100-disk-0", "gv:"+long+"Bb", "gv:"+long+"bB", "gv:vm-100-cloudinit")
	n.hasDisks("hv", nil, "hv:vm-100-disk-0", "hv:vm-100-disk-1")
}

// A restored volume has only the snapshot of its backup.
func TestProxmoxRestoredTemplate(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	const disk, base = "gv:vm-100-disk-0", "gv:base-100-disk-0"
	p.vms[100], p.vms[101] = "a", "a"
	n.call("vdisk_alloc", "gv", 100, "raw", nil, 8192)
	n.activate(disk)
	n.io(n.path(disk, nil), "write -P 1 0 1M")
	n.call("vdisk_create_base", disk)

	targets := t.TempDir()
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", targets)
	e2e.Must(t, "backup", "create", "base-100-disk-0", "--api", p.API, "--targets", targets)
	restore := func() {
		n.call("vdisk_free", base)
		e2e.Must(t, "backup", "restore", "--all", "--api", p.API, "--targets", targets)
	}
	restore()
	n.warns("lacks its snapshot", "activate_volumes", []string{base}) // as for a full clone
	n.io(n.path(base, nil), "read -P 1 0 1M")
	n.deactivate(base)

	restore()
	n.warns("lacks its snapshot", "vdisk_clone", base, 101)
	const linked = base + "/vm-101-disk-0"
	n.activate(linked)
	n.io(n.path(linked, nil), "read -P 1 0 1M")
	n.deactivate(linked)
}
