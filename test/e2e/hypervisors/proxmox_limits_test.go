package hypervisors

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testport"
)

func TestProxmoxLimits(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n, storage := p.node("a", 15), p.storages["gv"]
	p.vms[100] = "a"
	has := func(volume string, want openapi.VolumeLimits) {
		t.Helper()
		if got := p.Volume(volume).Limits; got != want {
			t.Errorf("%s has %+v, want %+v", volume, got, want)
		}
	}
	storage["graven_iops"], storage["graven_bandwidth"], storage["graven_burst"] = 500, 20, 10
	for _, name := range []string{"vm-100-disk-0", "vm-100-state-a"} {
		n.call("vdisk_alloc", "gv", 100, "raw", name, 1024)
		n.activate("gv:" + name)
	}
	has("vm-100-disk-0", openapi.VolumeLimits{IOPS: 500, BytesPerSecond: 20 << 20, BurstSeconds: 10})
	storage["graven_iops"], storage["graven_bandwidth"] = 0, 30
	n.poll()
	has("vm-100-disk-0", openapi.VolumeLimits{BytesPerSecond: 30 << 20, BurstSeconds: 10})
	has("vm-100-state-a", openapi.VolumeLimits{})
}

func TestProxmoxPolicy(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n, storage := p.node("a", 15), p.storages["gv"]
	p.vms[100] = "a"
	has := func(volume, want string) {
		t.Helper()
		if got := cmp.Or(p.Volume(volume).Protection, &openapi.Protection{}); fmt.Sprint(got.Policies,
			got.Together) != want {
			t.Errorf("%s has %+v, want %s", volume, got, want)
		}
	}
	e2e.Must(t, "--api", p.API, "policy", "set", "nightly", "--every=1d", "--keep-last=1")
	storage["graven_policy"] = "nightly"
	for name, want := range map[string]string{"vm-100-disk-0": "[nightly]pve-100", "vm-100-state-a": "[]"} {
		n.call("vdisk_alloc", "gv", 100, "raw", name, 1024)
		n.activate("gv:" + name)
		has(name, want)
	}
	for _, text := range []string{"off", "nightly", "none"} {
		storage["graven_policy"] = text
		n.poll()
		has("vm-100-disk-0", map[string]string{"off": "[]", "nightly": "[nightly]pve-100", "none": "[]"}[text])
	}

	e2e.Must(t, "--api", p.API, "volume", "create", "vm-100-disk-1", "--size=1MiB", "--together=pve-100")
	n.poll()
	if takes := p.Volume("vm-100-disk-1").Spec.DefaultPolicy; takes == nil || *takes {
		t.Error("a disk that had its group already would get the default policy")
	}
}

func TestProxmoxUnderADefaultPolicy(t *testing.T) {
	p := newProxmoxWithDevices(t)
	n := p.nodeWithDevices("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	p.storages["gv"]["graven_replicas"] = 1 // so that the pools have room for all
	p.takesRisks = true
	graven := func(line string) { e2e.Must(t, append(strings.Fields(line), "--api", p.API)...) }
	protection := func(volume string) string {
		got := cmp.Or(p.Volume(volume).Protection, &openapi.Protection{})
		return fmt.Sprint(got.Policies, got.Together)
	}
	has := func(volume, want string) {
		t.Helper()
		if got := protection(volume); got != want {
			t.Errorf("%s has %s, want %s", volume, got, want)
		}
	}
	graven("policy set nightly --every=1d --keep-last=1 --default")
	temporary := []string{"vm-100-state-a", "vm-100-fleece-0", "vm-100-cloudinit"}
	for _, name := range temporary {
		n.call("vdisk_alloc", "gv", 100, "raw", name, 1024)
	}
	volid := n.format(100)
	n.call("volume_snapshot", volid, "vzdump")
	view := n.mount(volid, "vzdump")
	if got := protection("vm-100-disk-0"); !strings.HasSuffix(got, "]pve-100") { // the policy comes after a while
		t.Errorf("the new disk has %s, want its guest's group", got)
	}

	t.Log("an earlier plugin has left disks of a stopped guest, and the youngest volume gets the default last")
	for _, rest := range []string{"state-old --policy nightly", "disk-7 --together mine", "disk-8"} {
		graven("volume create --size 1MiB --capacity 64MiB --replicas 1 vm-101-" + rest)
	}
	await.Until(t, "the default policy", func() bool { return protection("vm-101-disk-8") == "[nightly]" })
	has("vm-100-disk-0", "[nightly]pve-100")
	n.poll()
	has("vm-101-disk-8", "[nightly]mine")
	has("vm-101-disk-7", "[nightly]mine")
	for _, v := range e2e.Decoded[openapi.VolumeList](t, e2e.Must(t, "--api", p.API, "volume", "ls", "-ojson")).Items {
		if strings.HasPrefix(v.Name, "view.") || v.Name == "vm-101-state-old" || slices.Contains(temporary, v.Name) {
			has(v.Name, "[]")
		}
	}
	view.unmount()

	n.call("rename_volume", "gv:vm-101-disk-8", 100, "vm-100-disk-8")
	has("vm-100-disk-8", "[nightly]pve-100")
}

func TestProxmoxKeepsAGuestWhole(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n, storage := p.node("a", 15), p.storages["gv"]
	p.vms[100], p.vms[101], p.vms[102] = "a", "a", "a"
	storage["graven_replicas"], p.takesRisks = 1, true // so that the pools have room for all
	graven := func(line string) { e2e.Must(t, append(strings.Fields(line), "--api", p.API)...) }
	has := func(volume, want string) {
		t.Helper()
		got := cmp.Or(p.Volume(volume).Protection, &openapi.Protection{})
		if fmt.Sprint(got.Policies, got.Together) != want {
			t.Errorf("%s has %+v, want %s", volume, got, want)
		}
	}

	t.Log("a group that the operator has chosen follows its guest")
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	const chosen = "pve-7-0123abcd" // as after a failover, and a change of the guest's number
	graven("volume set vm-100-disk-0 --together " + chosen)
	for _, name := range []string{"vm-100-disk-1", "vm-100-disk-2"} {
		n.call("vdisk_alloc", "gv", 100, "raw", name, 1024)
		has(name, "[]"+chosen)
	}
	n.call("rename_volume", "gv:vm-100-disk-2", 101, "vm-101-disk-0")
	has("vm-101-disk-0", "[]pve-101")

	t.Log("the claims of a CSI driver are no guest")
	n.call("vdisk_alloc", "gv", 9999, "raw", "vm-9999-pvc-0a", 1024)
	has("vm-9999-pvc-0a", "[]")
	graven("volume set vm-9999-pvc-0a --together pve-9999") // as in stored data
	n.activate("gv:vm-9999-pvc-0a")
	n.poll()
	has("vm-9999-pvc-0a", "[]")

	t.Log("a running guest's detached disk, and a template, follow the storage's policy")
	n.call("vdisk_create_base", "gv:vm-101-disk-0")
	n.call("vdisk_alloc", "gv", 102, "raw", "vm-102-disk-0", 1024)
	n.activate("gv:vm-100-disk-0")
	n.activate("gv:base-101-disk-0")
	graven("policy set nightly --every=1d --keep-last=1")
	graven("volume create --size 1MiB --capacity 64MiB --replicas 1 vm-100-disk-0-0123abcd --together pve-100-4567cdef")
	storage["graven_policy"] = "nightly"
	n.poll()
	has("vm-100-disk-0-0123abcd", "[]pve-100-4567cdef") // of another site's guest
	has("vm-100-disk-1", "[nightly]pve-100")
	has("base-101-disk-0", "[nightly]pve-101")
	has("vm-102-disk-0", "[]pve-102")

	t.Log("a guest may run from another storage")
	p.storages["other"] = map[string]any{"type": "graven", "graven_prefix": "o", "graven_log_size": 64}
	n.call("vdisk_alloc", "other", 102, "raw", "vm-102-disk-1", 1024)
	n.activate("other:vm-102-disk-1")
	n.poll()
	has("vm-102-disk-0", "[nightly]pve-102")
}

func TestProxmoxGroupsOfTwoClusters(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100] = "a"
	has := func(volume, want string) {
		t.Helper()
		if got := cmp.Or(p.Volume(volume).Protection, &openapi.Protection{}).Together; got != want {
			t.Errorf("%s has the group %q, want %q", volume, got, want)
		}
	}
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-cloudinit-data", 1024) // a disk, despite its name
	has("vm-100-cloudinit-data", "pve-100")
	p.storages["gv"]["graven_cluster"] = "lab"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	has("vm-100-disk-0", "pve-100.lab")
	n.poll()
	has("vm-100-cloudinit-data", "pve-100.lab")
	n.call("rename_volume", "gv:vm-100-disk-0", 101, "vm-101-disk-0")
	has("vm-101-disk-0", "pve-101.lab")
}

func TestProxmoxPassesAProxyBy(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	// Go uses no proxy for loopback, but knows its name only in lower case.
	settings := "GRAVEN_API=" + strings.ReplaceAll(p.API, "127.0.0.1", "LOCALHOST") +
		"\nHTTP_PROXY=http://" + testport.Reserve(t) + "\n"
	file := filepath.Join(n.root, "etc/graven/volume.env")
	e2e.WriteFile(t, file, settings)
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	e2e.WriteFile(t, file, settings+"GRAVEN_DIRECT_FIRST=no\n")
	if results, _ := n.try("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-1", 1024); results != nil {
		t.Errorf("the plugin has made %v without the proxy", results)
	}
}

func TestProxmoxEncryption(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	n.call("vdisk_create_base", "gv:vm-100-disk-0")
	p.storages["gv"]["graven_encrypt"] = 1
	n.call("vdisk_clone", "gv:base-100-disk-0", 101)
	delete(p.storages["gv"], "graven_encrypt")
	p.storages["gv"]["graven_master_key"] = "default"
	n.call("vdisk_alloc", "gv", 101, "raw", "vm-101-state-a", 1024)
	for _, name := range []string{"vm-101-disk-0", "vm-101-state-a"} {
		if p.Volume(name).Encryption == nil {
			t.Errorf("%s is not encrypted", name)
		}
	}
}

func TestProxmoxOptions(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	p.storages["gv"]["graven_options"] = "failure-domain=daemon group=a,b"
	const risk = ": its replicas may share a host, so one failed host can stop it"
	n.warns("disk vm-100-disk-0"+risk, "vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	n.call("vdisk_create_base", "gv:vm-100-disk-0")
	n.warns("disk vm-101-disk-0"+risk, "vdisk_clone", "gv:base-100-disk-0", 101)
	for _, name := range []string{"base-100-disk-0", "vm-101-disk-0"} {
		if s := p.Volume(name).Spec; s.Placement.FailureDomain != "daemon" || !slices.Contains(s.Groups, "b") {
			t.Errorf("%s has %+v, want the storage's options", name, s)
		}
	}
	p.storages["gv"]["graven_options"] = "bandwidth=1Gb/s"
	n.warns("the bandwidth 1Gb/s is read as 1 GiB/s", "vdisk_alloc", "gv", 100, "raw", "vm-100-disk-1", 1024)
}

// Data that a linked clone shares stays as it is, so a template must be compressed before its first clone.
func TestProxmoxCompressesATemplate(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	p.storages["gv"]["graven_options"] = "compress=on"
	const disk = "gv:vm-100-disk-0"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 8192)
	n.activate(disk)
	n.io(n.path(disk, nil), "write -P 1 0 4M")
	n.call("vdisk_create_base", disk)
	n.ranUnlocked("compact")
	n.call("vdisk_clone", "gv:base-100-disk-0", 101)
	if left := p.Volume("base-100-disk-0").Report.Compression; left.HeldBytes > 0 || left.SavedBytes == 0 {
		t.Errorf("the template has %+v", left)
	}
}

// The compression can take minutes, and Proxmox writes the disk's new name to the VM's configuration only afterwards:
// for a container, after all of its disks. The task is stopped at the second disk's compression.
func TestProxmoxTaskIsStoppedWhileItCompresses(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100] = "a"
	p.storages["gv"]["graven_options"] = "compress=on"
	const disk = "gv:vm-100-disk-0"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 8192)
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-1", 8192)

	program := filepath.Join(n.root, "bin/real/graven")
	p.check(os.Rename(program, program+".real"))
	const stopsTask = "#!/bin/sh\n[ \"$4 $5\" = 'compact vm-100-disk-1' ] && kill $PPID && exit 1\n" +
		"exec \"$0.real\" \"$@\"\n"
	p.check(os.WriteFile(program, []byte(stopsTask), 0o700))
	if results, said := n.try("vdisk_create_base", disk); results != nil {
		t.Fatalf("the task was not stopped: %s", said)
	}
	p.check(os.Rename(program+".real", program))
	n.hasDisks("gv", 100, disk, "gv:vm-100-disk-1")
	n.returns("gv:base-100-disk-0", "vdisk_create_base", disk)
}
