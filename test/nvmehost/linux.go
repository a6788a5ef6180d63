package nvmehost

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// patience is how long an emulated machine may take for anything; what takes longer hangs.
const patience = 3 * time.Minute

// Linux is this machine's kernel as a host. It is for one goroutine.
type Linux struct {
	Device string // set by AwaitDevice

	t     *testing.T
	paths int
}

// NewLinux loads the kernel's NVMe modules anew. It skips the test outside the tests' virtual machine.
func NewLinux(t *testing.T, paths int, parameters string) *Linux {
	if os.Getenv("GRAVEN_TEST_VM") == "" {
		t.Skip("it needs a machine of its own: see `make nvmetest`")
	}
	l := &Linux{t: t, paths: paths}
	l.Sh("mkdir -p /mnt /etc/nvme && ln -sf /proc/mounts /etc/mtab && rmmod nvme_tcp nvme_fabrics nvme_core")
	l.Sh("modprobe nvme_core " + parameters + " && modprobe nvme_tcp && dmesg -c")
	return l
}

// Disconnect ends all controllers. The targets must still run.
func (l *Linux) Disconnect() {
	if l.t.Failed() {
		kernel, _ := l.Try("dmesg | tail -n 60")
		l.t.Log(kernel)
	}
	out, _ := l.Try("umount /mnt; dmesg -c >/dev/null; nvme disconnect-all; dmesg")
	if strings.Contains(out, "timeout") {
		l.t.Errorf("the host has waited in its shutdown:\n%s", out)
	}
}

// Try runs a command of the shell, and returns its output.
func (*Linux) Try(command string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", "PATH=/sbin:/bin; "+command)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// Sh is Try for a command that has to succeed.
func (l *Linux) Sh(command string) string {
	l.t.Helper()
	out, err := l.Try(command)
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return out
}

// Until repeats a command until it succeeds.
func (l *Linux) Until(command string) {
	l.t.Helper()
	l.Sh("until " + command + "; do sleep 0.5; done 2>/dev/null")
}

// AwaitDevice waits for one device with all its paths.
func (l *Linux) AwaitDevice() {
	l.t.Helper()
	l.AwaitPaths()
	l.Until("ls /dev/nvme*n1")
	if l.Device = l.Sh("ls /dev/nvme*n1"); strings.Contains(l.Device, "\n") {
		l.t.Fatalf("the host has several devices: %s", l.Device)
	}
}

// AwaitPaths waits until the host has a live controller for each path, and no other controller.
func (l *Linux) AwaitPaths() {
	l.t.Helper()
	l.Until(fmt.Sprintf(`[ "$(cat /sys/class/nvme/*/state | tr -d '\n')" = %s ]`, strings.Repeat("live", l.paths)))
}

// AwaitSize waits until the device has a size.
func (l *Linux) AwaitSize(bytes int64) {
	l.t.Helper()
	l.Until(fmt.Sprintf("[ $(blockdev --getsize64 %s) = %d ]", l.Device, bytes))
}

// ActivePort returns the target's port of the path on which the host writes.
func (l *Linux) ActivePort() string {
	l.t.Helper()
	l.Until("grep -lx optimized /sys/class/nvme/*/nvme*/ana_state >/tmp/active")
	state, _, _ := strings.Cut(l.Sh("cat /tmp/active"), "\n")
	address := l.Sh("cat " + filepath.Dir(filepath.Dir(state)) + "/address")
	return regexp.MustCompile(`trsvcid=(\d+)`).FindStringSubmatch(address)[1]
}

// Progress returns when the device has completed further writes.
func (l *Linux) Progress() {
	l.t.Helper()
	const writes = `$(awk '$3 ~ /^nvme[0-9]+n1$/ { print $8 }' /proc/diskstats)`
	before, _ := strconv.Atoi(l.Sh("echo " + writes))
	l.Until(fmt.Sprintf("[ %s -gt %d ]", writes, before+100))
}

// UnderLoad has fio write and verify a file in ext4, while one fault follows the other. The host may get no error.
func (l *Linux) UnderLoad(faults ...func()) {
	l.t.Helper()
	l.Sh(fmt.Sprintf("mkfs.ext4 -qF %[1]s && mount -t ext4 %[1]s /mnt && rm -f /tmp/stop", l.Device))
	const load = "cd /tmp; until [ -e stop ]; do fio --name=f --filename=/mnt/f --size=8M --rw=randwrite --direct=1 " +
		"--bsrange=4k-64k --ioengine=libaio --iodepth=16 --verify=crc32c --randrepeat=0 >fio.log 2>&1 || exit; done"
	fio := exec.Command("sh", "-c", load)
	if err := fio.Start(); err != nil {
		l.t.Fatal(err)
	}
	defer func() { _, _ = l.Try("touch /tmp/stop") }()
	for _, fault := range faults {
		l.Progress()
		fault()
		l.Progress()
		l.AwaitPaths()
	}
	l.Sh("touch /tmp/stop")
	if err := fio.Wait(); err != nil {
		l.t.Fatalf("fio: %v\n%s", err, l.Sh("cat /tmp/fio.log"))
	}
	l.Sh("rm /mnt/f && sync && fstrim /mnt && umount /mnt && e2fsck -fn " + l.Device)
	if errors, _ := l.Try("dmesg | grep 'I/O error'"); errors != "" {
		l.t.Errorf("the host has had errors:\n%s", errors)
	}
}
