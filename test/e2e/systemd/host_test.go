package systemd

import (
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/test/lab"
)

func TestMain(m *testing.M) { lab.Main(m) }

const services = "graven-manager graven-etcd graven-server graven-agent"

// A mounted volume survives an upgrade, a reboot, a power cut and a restore of etcd. It depends on the
// host's own server and etcd, and each write needs the network and the host's own agent.
func TestHost(t *testing.T) {
	l := lab.New(t)
	l.Run(`mkdir share; cp "` + l.Bin +
		`"/packages/graven_*.deb share/graven.deb; cp "$repository/test/e2e/systemd/testdata/load" share/
		dpkg-deb --raw-extract share/graven.deb next
		sed -i '/^Version:/s/$/+next/' next/DEBIAN/control
		dpkg-deb -Znone --build next share/next.deb`)
	h := host{l.Boot()}

	l.Step("install")
	h.Run("dpkg -i /share/graven.deb; graven cluster init")
	h.Want("(enabled\n?){4}", "systemctl is-enabled "+services)
	other := h.addAgent(l)

	l.Step("unfence")
	h.unfence()

	l.Step("read, download and publish")
	h.readLargeVolume(l)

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
	h.Await("2", `graven daemon ls -o json | grep '"disk_id"' | tr -d " ," | sort -u | wc -l`)
	return agent
}

// readLargeVolume has the host's agent send a volume in each way, which is long enough to pass the
// system's cache. The other agent is no proxy, so the gateway runs on the host.
func (h host) readLargeVolume(l *lab.Lab) {
	h.T.Helper()
	h.Run("graven ca issue admin lab --dir /etc/graven/authority")
	l.Write("pki/client-cert.pem", h.Run("cat lab.crt"))
	l.Write("pki/client-key.pem", h.Run("cat lab.key"))
	const api = "https://" + lab.GuestAddress + ":7070"
	const as = " --api " + api + " --tls-ca ca.crt --tls-cert pki/client-cert.pem --tls-key pki/client-key.pem"
	l.Run(`cp ca.crt pki/ca-cert.pem; head -c 256M /dev/urandom >large.raw
		graven volume create large --size 256MiB --replicas 2 --capacity 64MiB` + as + `
		graven volume import large large.raw --format raw` + as + `
		graven volume snapshot create large@s` + as)
	l.Run(`graven volume export large@s --format raw` + as + ` | cmp - large.raw`)
	l.Run(`curl -sSf --cacert ca.crt --cert pki/client-cert.pem --key pki/client-key.pem \
		` + api + `/v1/volumes/large/snapshots/s/content | cmp - large.raw`)
	l.Run(`graven volume publish large` + as + `
		nbdcopy "nbds://` + lab.GuestAddress + `/large?tls-certificates=$PWD/pki" - | cmp - large.raw
		graven volume unpublish large` + as)
	h.Want("(0\\s*){4}", "systemctl show --value -p NRestarts "+services)
}

// unfence starts a disk and Pacemaker, as the boot of a fenced node does. The disk is ordered first,
// but can't be attached until Pacemaker has run. A unit that only unfences plays Pacemaker.
func (h host) unfence() {
	h.T.Helper()
	h.Run(`graven volume create both --size 16MiB --replicas 2 --capacity 64MiB
		graven volume publish both --shared
		printf 'action=off\nvolumes=both\nnodes=vm-h1\nplug=vm-h1\n' | fence_graven
		printf 'action=on\nvolumes=both\nplug=vm-h1\n' >/run/unfence
		printf '[Unit]\nWants=graven-disk@both.service\n[Service]\nType=oneshot\nStandardInput=file:/run/unfence\n%s\n' \
			ExecStart=/usr/sbin/fence_graven >/run/systemd/system/pacemaker.service
		systemctl daemon-reload
		systemctl start pacemaker`)
	h.Await("active", "test -b /run/graven/disks/both/disk && systemctl is-active graven-disk@both")
	h.Run(`graven volume detach both
		systemctl stop graven-volume@both
		graven volume unpublish both --force`)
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
