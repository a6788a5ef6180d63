package systemd

import (
	"testing"

	"github.com/gravenio/graven/test/lab"
)

// A second host joins, gets a disk, and is removed. Its agent and its manager do their parts within the limits of their units.
func TestJoinAndRemoval(t *testing.T) {
	l := lab.New(t)
	l.Run(`mkdir share; cp "` + l.Bin + `"/packages/graven_*.deb share/graven.deb`)
	h1, h2 := l.Boot(), l.BootSecond()

	l.Step("join")
	h2.Run("dpkg -i /share/graven.deb")
	h1.Run("dpkg -i /share/graven.deb; graven cluster init")
	h1.Run("graven cluster add h2 >token")
	h2.Run("graven cluster join --no-store " + h1.Run("cat token"))
	h2.Want("enabled\nenabled", "systemctl is-enabled graven-manager graven-agent")
	h1.Await(`.*\nh2 +up .*`, "graven cluster ls")

	l.Step("add a disk")
	h2.Run("mkdir '/srv/disk 1'; graven cluster disk add '/srv/disk 1'")
	h1.Run(`head -c 4M /dev/urandom >v1.raw
		graven volume create v1 --from v1.raw --format raw --replicas 2 --capacity 64MiB
		graven volume snapshot create v1@s`)
	h2.Want(h1.Run("sha256sum <v1.raw"), "graven volume export v1@s --format raw --out v1.raw >export.log 2>&1 || cat export.log; sha256sum <v1.raw")
	h2.Await(".+", "find '/srv/disk 1' -type f -size +100k")

	l.Step("remove")
	h2.Run("echo renamed >/proc/sys/kernel/hostname; systemctl start graven-volume@v1")
	h1.Await(`.*"identity": ?"vm-h2".*`, "graven volume show v1 -o json")
	h1.Want(".*h2 serves 1 volume.*", "! timeout 120 graven cluster remove h2")
	h2.Run("systemctl stop graven-volume@v1; graven volume rm v1 --snapshots --yes") // no third host can take its data
	h1.Run("graven cluster remove h2")
	h2.Await("(inactive\n?){4}", "systemctl is-active "+services+" || true")
	h2.Want("(disabled\n?){4}", "systemctl is-enabled "+services+" || true")
	h2.Want("", "find /etc/graven -name '*.key'")
	h1.Want("h1", "graven daemon ls | sed '1d; s/ .*//'")
	for _, h := range []*lab.Guest{h2, h1} {
		h.Want("running", "systemctl is-system-running || systemctl --failed")
		h.Shutdown()
	}
}
