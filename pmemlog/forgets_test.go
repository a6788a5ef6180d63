package pmemlog_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/test/disk"
)

// Memory is found under any layers, and a declared durability doesn't make it persistent.
func TestMemoryForgets(t *testing.T) {
	t.Parallel()
	ram, err := os.MkdirTemp("/dev/shm", "graven-test-") // the kernel reports a device's file by its path
	if err != nil {
		t.Skipf("no memory under /dev/shm: %v", err)
	}
	t.Cleanup(func() { must(t, os.RemoveAll(ram)) })
	device := disk.Loop(t, filepath.Join(ram, "disk"), 16<<20)
	for path, want := range map[string]string{
		ram:                     "tmpfs is memory",
		disk.Tmpfs(t, 1<<20):    "tmpfs is memory",
		disk.Ramfs(t):           "ramfs is memory",
		device:                  "tmpfs is memory",
		disk.Ext4On(t, device):  "tmpfs is memory",
		"/dev/null":             "",
		"/dev/nothing/is/there": "",
	} {
		for _, d := range pmemlog.Durabilities() {
			if got := pmemlog.Forgets(path, "/sys", d); got != want {
				t.Errorf("%s, %s: %q, want %q", path, d, got, want)
			}
		}
	}
}

// The kernel's report about the device under a file decides. If it reports nothing about
// persistent memory, the declared durability does.
func TestDevicesForget(t *testing.T) {
	t.Parallel()
	file := filepath.Join(disk.Ext4(t, 16<<20), "pool")
	must(t, os.WriteFile(file, nil, 0o600))
	const pmem = "ndbus0/region0/namespace0.0/block/pmem0"
	for name, tt := range map[string]struct {
		device string
		files  map[string]string
		want   string // the device that is reported as volatile
		word   bool   // a declared durability overrides the result
	}{
		"a disk":                      {"sda", map[string]string{"sda/size": "8"}, "", false},
		"a partition":                 {"sda/sda1", map[string]string{"sda/sda1/partition": "1"}, "", false},
		"a RAM disk":                  {"ram0", map[string]string{"ram0/size": "8"}, "ram0", false},
		"a part of compressed memory": {"zram1/zram1p1", map[string]string{"zram1/zram1p1/partition": "1"}, "zram1", false},
		"an NVDIMM":                   {pmem, map[string]string{pmem + "/size": "8", "ndbus0/provider": "ACPI.NFIT\n"}, "", false},
		"a hypervisor's disk":         {pmem, map[string]string{pmem + "/size": "8", "ndbus0/provider": "virtio-pmem\n"}, "", false},
		"memmap=":                     {pmem, map[string]string{pmem + "/size": "8", "ndbus0/provider": "e820\n"}, "pmem0", true},
		"memmap=, an empty domain":    {pmem, map[string]string{pmem + "/size": "8", "ndbus0/provider": "e820\n", "ndbus0/region0/persistence_domain": "\n"}, "pmem0", true},
		"memory in a known domain":    {pmem, map[string]string{pmem + "/size": "8", "ndbus0/provider": "e820\n", "ndbus0/region0/persistence_domain": "memory_controller\n"}, "", false},
		"memory that is not to last":  {pmem, map[string]string{pmem + "/size": "8", "ndbus0/provider": "ACPI.NFIT\n", "ndbus0/region0/uevent": "DEVTYPE=nd_volatile\n"}, "pmem0", true},
	} {
		sys := sysfs(t, file, tt.device, tt.files)
		for _, d := range pmemlog.Durabilities() {
			want := tt.want
			if tt.word && (d == pmemlog.DurabilityFlush || d == pmemlog.DurabilityFence) {
				want = ""
			}
			if got := pmemlog.Forgets(file, sys, d); (got == "") != (want == "") || !strings.HasPrefix(got, want) {
				t.Errorf("%s, %s: %q, want %q", name, d, got, want)
			}
		}
	}
	volume := sysfs(t, file, "dm-0", map[string]string{"dm-0/size": "8", "ram3/size": "8", "dm-0/slaves/.keep": ""})
	must(t, os.Symlink(filepath.Join(volume, "devices", "ram3"), filepath.Join(volume, "devices", "dm-0", "slaves", "ram3")))
	if got := pmemlog.Forgets(file, volume, pmemlog.DurabilityAuto); got != "ram3 is memory" {
		t.Errorf("a volume on a RAM disk: %q", got)
	}
}
