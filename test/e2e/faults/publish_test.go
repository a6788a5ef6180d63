package faults

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

var ownNetwork = flag.Bool("ownnetwork", false, "set by a test that has started itself in a network namespace")

// The guest's network namespace has only a link to one proxy. The guest also migrates to another client.
func TestVolumePublishedUnderGuest(t *testing.T) {
	initramfs := packGuest(t)
	if !*ownNetwork {
		e2e.Long(t)
		self, _ := os.Executable()
		out, err := exec.CommandContext(t.Context(), "unshare", "--net", self, "-test.run", "^"+t.Name()+"$", "-ownnetwork", "-guestkernel", *guestKernel, "-failovers", fmt.Sprint(*failovers)).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	e2e.Output(t, "sh", "-ec", "ip link set lo up; ip address add 192.0.2.1/32 dev lo")
	h := e2e.NewPublishedSite(t, e2e.ShortLease, "--nbd-listen", "192.0.2.1", "--insecure")
	options := regexp.MustCompile(`server.host=[^,]+,server.port=\d+`).ReplaceAllString(e2e.QEMUOptions(h.Graven("volume", "publish", "v1")), "server.host=192.0.2.1,server.port=10809")
	monitor, channel := filepath.Join(t.TempDir(), "m"), "unix:"+filepath.Join(t.TempDir(), "c")
	g := launch(t, initramfs, options+" -monitor unix:"+monitor+",server=on,wait=off", machineAt(t, "192.0.2.2"))
	g.answer()
	g.must("mkfs.ext4 -q /dev/vda && mount /dev/vda /disk && touch /tmp/sums")
	g.must("(" + strings.ReplaceAll(strings.Replace(fileWriter, "i % 16", "i % 2", 1), "\n", " ") + ") >/tmp/writer 2>&1 &")
	const more = `n=$(($(wc -l </tmp/sums) + 3)); while [ $(wc -l </tmp/sums) -lt $n ] && [ ! -s /tmp/writer ]; do sleep 0.2; done; ! grep . /tmp/writer`
	for round := range *failovers {
		g.must(more)
		h.Fail(round)
	}
	g.must(more)

	h.Graven("volume", "join", "v1", "--hostname", "192.0.2.3")
	source := g
	g = launch(t, initramfs, options+" -incoming "+channel, machineAt(t, "192.0.2.3"))
	h.Until("the target waits", func() bool { _, err := os.Stat(strings.TrimPrefix(channel, "unix:")); return err == nil })
	commands, err := net.Dial("unix", monitor)
	h.OK(err)
	defer commands.Close()
	_, err = fmt.Fprintf(commands, "migrate_set_parameter downtime-limit 10000\nmigrate -d %s\n", channel)
	h.OK(err)
	h.Until("the guest writes on the target", func() bool { return h.Volume().Clients.Items[0].State == openapi.ClientReplaced })
	source.qemu.Send(t, syscall.SIGTERM)
	h.Until("the source has left", func() bool { return len(h.Volume().Clients.Items) == 1 })

	g.must(more)
	g.must("touch /tmp/stop; while [ ! -s /tmp/stop ]; do sleep 0.1; done")
	g.must("echo 3 >/proc/sys/vm/drop_caches; sha1sum -c -s /tmp/sums")
	g.must("umount /disk && e2fsck -fn /dev/vda")
}

// machineAt makes a network namespace with a link to the test's own, and returns the command that enters it.
func machineAt(t *testing.T, address string) string {
	t.Helper()
	pid := e2e.StartProgram(t, nil, "unshare", "--net", "sh", "-c", "echo pid $$.; exec sleep infinity").Await(t, `pid (\d+)\.`)[1]
	e2e.Output(t, "sh", "-ec", `ip link add v$1 up type veth peer name out netns $1; ip route add $2 dev v$1
		nsenter -n -t $1 sh -ec "ip address add $2/24 dev out; ip link set out up"`, "-", pid, address)
	return "nsenter -n -t " + pid
}

// joinOCFS2 is a script for node %d of two.
const joinOCFS2 = `set -e; hostname g%d; modprobe -a virtio_net ocfs2 ocfs2_stack_o2cb ocfs2_dlmfs;
ip address add 192.0.2.%[1]d/24 dev eth0; ip link set eth0 up;
mkdir -p /dlm /etc/ocfs2; ln -s /proc/mounts /etc/mtab; mount -t configfs none /sys/kernel/config; mount -t ocfs2_dlmfs none /dlm;
o2cb add-cluster c; o2cb add-node --ip 192.0.2.1 c g1; o2cb add-node --ip 192.0.2.2 c g2; o2cb register-cluster c`

func TestVolumeSharedUnderOCFS2(t *testing.T) {
	initramfs := packGuest(t, "mkfs.ocfs2", "mount.ocfs2", "fsck.ocfs2", "o2cb", "ocfs2_hb_ctl")
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "publish", "v1", "--shared")
	var guests []*guest
	for i := 1; i <= 2; i++ {
		local, _ := h.LocalProxy(fmt.Sprint("g", i))
		guests = append(guests, launch(t, initramfs, e2e.QEMUOptions(local.Stdout())+fmt.Sprintf(
			" -netdev socket,id=n,udp=%s:%d,localaddr=%[1]s:%[3]d -device virtio-net-pci,netdev=n,romfile=,mac=52:54:00:00:00:0%[4]d", h.IP, 7503-i, 7500+i, i)))
	}
	for i, g := range guests {
		g.answer()
		g.must(strings.ReplaceAll(fmt.Sprintf(joinOCFS2, i+1), "\n", " "))
	}
	survivor, evicted := guests[0], guests[1]
	survivor.must("mkfs.ocfs2 -q -b 4096 -N 2 -J size=8M /dev/vda")
	const write = `for i in $(seq %s); do f=/disk/$(hostname).$i; dd if=/dev/urandom of=$f bs=16k count=2 conv=fsync 2>/dev/null && sha1sum $f || exit 1; done`
	for _, g := range guests {
		g.must("mount.ocfs2 /dev/vda /disk")
	}
	evicted.send(fmt.Sprintf(write, "1 5000"))
	sums := survivor.must(fmt.Sprintf(write, "1 20"))
	h.Fail(0)
	sums += survivor.must(fmt.Sprintf(write, "21 40"))
	h.Fence("volumes=v1\nplug=g2\naction=off", 0) // its QEMU pauses at the first error
	survivor.must(`until dmesg | grep -q "End replay journal"; do sleep 1; done`)
	acknowledged := regexp.MustCompile(`[0-9a-f]{40}  \S+\n`).FindAllString(evicted.qemu.Stdout(), -1)
	if t.Log(len(acknowledged), "files of the evicted node"); len(acknowledged) == 0 {
		t.Fatal(evicted.qemu.Stdout())
	}
	sums += strings.Join(acknowledged, "") + survivor.must(fmt.Sprintf(write, "41 45"))
	found := survivor.must("echo 3 >/proc/sys/vm/drop_caches; sha1sum /disk/g*")
	for line := range strings.Lines(sums) {
		if !strings.Contains(found, line) {
			t.Errorf("missing or changed: %s", line)
		}
	}
	survivor.must("umount /disk && fsck.ocfs2 -fn /dev/vda")
}
