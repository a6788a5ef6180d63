package nvmetest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"go.etcd.io/etcd/server/v3/etcdmain"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/nvmehost"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"etcd": func() { etcdmain.Main(os.Args) }})
}

const firstPort, store = 4420, "/disk/store"

// site is a cluster of three agents, and the kernel as the host h7.
type site struct {
	*fleet.Fleet
	*nvmehost.Linux
	t *testing.T
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) try(line string) (string, error) {
	args := strings.Fields(line + " --api " + s.URLs()[0])
	out, err := exec.CommandContext(s.t.Context(), "graven", args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("graven %s: %w: %s", line, err, out)
	}
	return string(out), err
}

func (s *site) graven(line string) string {
	s.t.Helper()
	out, err := s.try(line)
	s.must(err)
	return out
}

// insist repeats a command, as its hint says when the emulated machine has answered too late.
func (s *site) insist(line string) {
	s.t.Helper()
	await.NoError(s.t, func() error {
		_, err := s.try(line)
		return err
	})
}

func (s *site) volume() (v openapi.Volume) {
	s.must(json.Unmarshal([]byte(s.graven("volume show v1 -o json")), &v))
	return v
}

func (s *site) awaitAgents() {
	await.Until(s.t, "the agents are up", func() bool {
		out, _ := s.try("daemon ls --state up -o json")
		return strings.Count(out, `"daemon_id"`) == 3
	})
}

func newSite(t *testing.T) *site {
	s := &site{Linux: nvmehost.NewLinux(t, 3, ""), t: t}
	dir, err := os.MkdirTemp("", "") // in memory, since the emulated disk is slow
	s.must(err)
	s.Fleet = fleet.New(dir)
	t.Cleanup(func() {
		s.Disconnect()
		for _, a := range s.Agents() {
			if t.Failed() {
				t.Log(a.ID, s.Sh("tail -n 25 "+a.Log()))
			}
		}
		s.must(s.Close())
	})
	s.must(os.MkdirAll(store, 0o700))
	s.must(s.AddEtcd(1))
	s.must(s.StartEtcd(t.Context()))
	server, err := s.AddServer("--ttl", "30s") // the CPUs are slow
	s.must(err)
	s.must(server.Start())
	s.must(server.Ready(t.Context()))
	for i := range 3 {
		a, err := s.AddAgent(fmt.Sprint("d", i), 96<<20, true, "--job-store", store,
			"--nbd-listen", fmt.Sprint("127.0.0.1:", 7400+i), "--nvme-listen", fmt.Sprint("127.0.0.1:", firstPort+i))
		s.must(err)
		s.must(a.Start())
	}
	s.awaitAgents()
	s.insist("volume create v1 --size 64MiB --capacity 64MiB --media volatile --store " + store)
	return s
}

// mapAndConnect runs the printed command, and returns the printed lines for graven.conf.
func (s *site) mapAndConnect() (lines []string) {
	s.t.Helper()
	printed := s.graven("volume map v1 h7 --host-nqn " + s.Sh("cat /etc/nvme/hostnqn"))
	s.Sh(regexp.MustCompile(`nvme connect-all .*`).FindString(printed))
	s.AwaitDevice()
	return regexp.MustCompile(`(?m)^ +-t tcp .*`).FindAllString(printed, -1)
}

func (s *site) activeAgent() *fleet.Agent {
	port, _ := strconv.Atoi(s.ActivePort())
	return s.Agents()[port-firstPort]
}

func (s *site) kill(a *fleet.Agent) {
	s.must(a.Kill())
	s.Progress()
	s.must(a.Start())
	s.awaitAgents()
}

func TestLinuxUsesAMappedVolume(t *testing.T) {
	s := newSite(t)
	s.Sh("id=$(cat /proc/sys/kernel/random/uuid); echo $id >/etc/nvme/hostid; " +
		"echo nqn.2014-08.org.nvmexpress:uuid:$id >/etc/nvme/hostnqn")
	forBoot := s.mapAndConnect()
	if id := s.Sh("cat /sys/block/nvme*[0-9]n1/wwid | head -n 1"); id != "uuid."+s.volume().VolumeID {
		t.Errorf("udev would name the disk %s", id)
	}

	killPath := func() { s.kill(s.activeAgent()) }
	killGateway := func() { s.kill(s.Agents()[s.volume().Publication.DaemonID[1]-'0']) }
	freezePath := func() {
		a := s.activeAgent()
		s.must(a.Pause())
		s.Progress()
		s.must(a.Resume())
		s.awaitAgents()
	}
	grow := func() {
		s.insist("volume resize v1 96MiB")
		s.AwaitSize(96 << 20)
		s.Sh("resize2fs " + s.Device)
	}
	limitAndSnapshot := func() {
		s.graven("volume set v1 --iops 50")
		s.graven("volume snapshot create v1@s")
		s.Progress()
		s.graven("volume set v1 --iops none")
	}
	s.UnderLoad(killPath, killGateway, freezePath, grow, limitAndSnapshot)

	// A shutdown without the network ends, and the next boot finds the disk.
	s.Sh("yes kept | head -c 4096 | dd bs=4096 oflag=direct of=" + s.Device)
	for _, a := range s.Agents() {
		s.must(a.Pause())
	}
	s.Sh("nvme disconnect-all")
	for _, a := range s.Agents() {
		s.must(a.Resume())
	}
	s.awaitAgents()
	s.must(os.WriteFile("/etc/nvme/graven.conf", []byte(strings.Join(forBoot, "\n")+"\n"), 0o600))
	await.Until(t, "the host has its paths", func() bool {
		// The xargs of BusyBox lacks -L.
		_, _ = s.Try(`while read -r line; do nvme connect-all $line; done </etc/nvme/graven.conf`)
		return s.Sh("ls /sys/class/nvme | wc -l") == "3"
	})
	s.AwaitDevice()
	firstLine := func() string {
		return s.Sh("dd bs=4096 count=1 iflag=direct 2>/dev/null if=" + s.Device + " | head -n 1")
	}
	if got := firstLine(); got != "kept" {
		t.Errorf("after a boot, the disk has %q", got)
	}

	// The host returns after a forced detach.
	s.graven("volume evict v1 h7")
	if out, err := s.Try("dd if=/dev/zero bs=4096 count=1 oflag=direct of=" + s.Device); err == nil {
		t.Errorf("an evicted host has written: %s", out)
	}
	s.graven("volume admit v1 h7")
	s.Sh("nvme disconnect-all")
	s.mapAndConnect()
	if got := firstLine(); got != "kept" {
		t.Errorf("after an eviction, the disk has %q", got)
	}
}
