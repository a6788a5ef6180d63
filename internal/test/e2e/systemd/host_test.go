package systemd

import (
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/internal/test/lab"
)

func TestMain(m *testing.M) { lab.Main(m) }

const services = "graven-manager graven-etcd graven-server graven-agent"

// A mounted volume survives an upgrade, a reboot, a power cut and a restore of etcd. It depends on the
// host's own server and etcd, and each write needs the network and the host's own agent.
func TestHost(t *testing.T) {
	l := lab.New(t)
	l.Run(`mkdir share; cp "` + l.Bin + `"/packages/graven_*.deb share/graven.deb; cp "$repository/internal/test/e2e/systemd/testdata/load" share/
		dpkg-deb --raw-extract share/graven.deb next
		sed -i '/^Version:/s/$/+next/' next/DEBIAN/control
		dpkg-deb -Znone --build next share/next.deb`)
	h := host{l.Boot()}

	l.Step("install")
	h.Run("dpkg -i /share/graven.deb; graven cluster init")
	h.Want("(enabled\n?){4}", "systemctl is-enabled "+services)
	other := h.addAgent(l)

	l.Step("mount by fstab")
	h.Run(`graven volume create v1 --size 1GiB --replicas 2 --capacity 64MiB
		graven volume attach v1
		mkfs.ext4 -q -b 4096 /run/graven/disks/v1/disk
		graven volume takeover v1
		systemctl enable graven-disk@v1
		echo '` + strings.TrimSpace(l.Blocks("volumes/attach.md", "Mount at boot")[0]) + `' >>/etc/fstab
		printf '[Unit]\nRequiresMountsFor=/srv\n[Service]\nExecStart=/share/load\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/load.service
		systemctl daemon-reload
		systemctl enable --now load
		sync`)
	h.awaitWrites()

	l.Step("upgrade")
	before := strings.Fields(h.Run("systemctl show --value -p MainPID " + services))
	h.Run("apt-get install --yes /share/next.deb; systemctl restart 'graven-volume@*' 'graven-disk@*'; sync")
	for i, pid := range strings.Fields(h.Run("systemctl show --value -p MainPID " + services)) {
		if pid == before[i] || pid == "0" {
			t.Errorf("%s had the process %s, and now has %s", strings.Fields(services)[i], before[i], pid)
		}
	}
	h.awaitWrites()

	l.Step("reboot")
	h.Reboot()
	h.awaitWrites()
	h.verify()
	h.Want("", "dmesg | grep -E 'EXT4-fs .(ublk|nbd).*recovery' || true") // it was unmounted

	l.Step("power cut")
	h.CutPower()
	l.Check(other.Signal(syscall.SIGSTOP))
	h.Start()
	h.Await("active", "systemctl is-active systemd-user-sessions") // users can log in while the volume is unavailable
	h.Want("inactive", "systemctl is-active load || true")
	l.Check(other.Signal(syscall.SIGCONT))
	h.awaitWrites()
	h.verify()

	l.Step("restore etcd")
	h.Run("graven cluster backup; graven cluster restore --from-backup --yes")
	h.awaitWrites()
	h.verify()
	h.Shutdown()
}

type host struct{ *lab.Guest }

// addAgent starts an agent in the lab, since a volume's copies need two hosts.
func (h host) addAgent(l *lab.Lab) *subprocess.Process {
	h.T.Helper()
	h.Run("graven ca issue daemon d2 --dir /etc/graven/authority --host " + lab.Address + "; cp /etc/graven/ca.crt .")
	for _, file := range []string{"ca.crt", "d2.crt", "d2.key"} {
		l.Write(file, h.Run("cat "+file))
	}
	agent := l.Start("d2", "graven agent --id d2 --label host=h2 --dir d2 --store-dir d2/store --pool-size 1GiB --listen "+lab.Address+":7071"+
		" --api https://"+lab.GuestAddress+":7070 --tls-ca ca.crt --tls-cert d2.crt --tls-key d2.key")
	h.Await(`.*d2 +up .*`, "graven daemon ls")
	return agent
}

// awaitWrites waits until the load has written three more files, and checks that no unit has failed.
func (h host) awaitWrites() {
	h.T.Helper()
	h.Want("running", "systemctl is-system-running --wait || systemctl --failed")
	n := h.Await(`\d+`, "cat /root/acknowledged")
	h.Await("yes", "! systemctl -q is-active load || (( $(</root/acknowledged) > "+n+" + 2 )) && echo yes")
	h.Want("(active\n?){7}", "systemctl is-active load graven-volume@v1 graven-disk@v1 "+services+" || true")
	h.Want(`/dev/(ublkb|nbd)\d+`, "findmnt -n -t ext4 -o SOURCE /srv")
}

// verify compares each file that the load has written.
func (h host) verify() {
	h.T.Helper()
	h.Run(`n=$(</root/acknowledged); cd /srv
		cmp <(cat $(seq $n)) <(for ((i = 1; i <= n; i++)); do printf "%0100000d" $i; done)`)
}
