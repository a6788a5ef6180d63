package systemd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/lab"
)

// A host without Graven's package follows the printed lines, and mounts a mapped volume at each boot.
func TestNVMeHost(t *testing.T) {
	l := lab.New(t)
	l.StartEtcd()
	l.StartGraven("--nbd-listen " + lab.Address + ":1081$n --nvme-listen " + lab.Address + ":442$n")
	l.GuestCPUs = 1 // with two, QEMU 7.2 can crash a kernel that patches its own code during a boot
	h := l.Boot()

	l.Step("map and mount")
	l.Run("graven volume create v1 --size 128MiB --capacity 64MiB")
	printed := l.Run("graven volume map v1 h1 --host-nqn " + h.Run("cat /etc/nvme/hostnqn"))
	indentedAfter := func(heading string) string {
		lines := regexp.MustCompile(heading + `.*:\n((?:  .*\n?)+)`).FindStringSubmatch(printed)
		if lines == nil {
			t.Fatalf("map prints no lines after %q: %s", heading, printed)
		}
		return lines[1]
	}
	disk := regexp.MustCompile(`/dev/disk/by-id/\S+`).FindString(printed)
	h.Run(indentedAfter("connect"))
	h.Run("cat >/etc/nvme/graven.conf <<'END'\n" + indentedAfter("graven.conf") + "END")
	for _, unit := range []string{"graven-nvme.service", "graven-nvme-shutdown.service"} {
		h.Run("cat >/etc/systemd/system/" + unit + " <<'END'\n" + indentedAfter(unit) + "END")
	}
	h.Run(indentedAfter("Then run"))
	h.Await("", "test -b "+disk)
	h.Run(`mkfs.ext4 -q ` + disk + `
		echo '` + disk + ` /srv ext4 _netdev,nofail,x-systemd.device-timeout=1h 0 2' >>/etc/fstab
		systemctl daemon-reload
		systemctl start srv.mount
		echo first >/srv/lines`)
	awaitMount := func(lines string) {
		t.Helper()
		h.Await(lines, "cat /srv/lines")
		h.Await("live\nlive\nlive", "cat /sys/class/nvme/*/state")
		h.Await("inactive", "systemctl is-active graven-nvme || true")
		h.Want("running", "systemctl is-system-running --wait || systemctl --failed")
	}

	l.Step("reboot")
	h.Reboot()
	awaitMount("first")
	h.Want("", "dmesg | grep 'EXT4-fs .nvme.*recovery' || true") // it was unmounted

	// The paths must keep their timeout only for a shutdown, although they outlast a soft reboot.
	h.Want(".*refused.*", "systemctl start graven-nvme-shutdown || true")
	h.Run("echo 60 | tee /sys/class/nvme/*/ctrl_loss_tmo")
	h.Want("off\noff\noff", "systemctl start graven-nvme; cat /sys/class/nvme/*/ctrl_loss_tmo")

	l.Step("boot before the cluster is reachable")
	h.Run("echo second >>/srv/lines; sync")
	h.CutPower()
	h.SetLink(false)
	h.Start()
	h.Await("active", "systemctl is-active systemd-user-sessions")
	h.Await("auto-restart", "systemctl show --value -p SubState graven-nvme")
	h.SetLink(true)
	awaitMount("first\nsecond")

	l.Step("reboot without a network")
	h.Run("echo third >>/srv/lines; sync; echo unsynced >/srv/other")
	h.SetLink(false)
	h.MayLoseDisks = true
	h.Shutdown()
	if strings.Contains(h.Console(), "Syncing filesystems and block devices - timed out") {
		t.Error("the shutdown has waited for the disk until systemd gave up")
	}
	h.MayLoseDisks = false
	h.SetLink(true)
	h.Start()
	awaitMount("first\nsecond\nthird")
}
