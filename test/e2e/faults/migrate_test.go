package faults

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/network/qmp"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testseed"
)

var migrations = flag.Int("migrations", 12, "how often TestVolumeMigrates moves its guest")

// vmHost is a host on which the guest can run.
type vmHost struct {
	name    string
	dir     string
	gateway *e2e.Process // nil while it should not run
	disk    string       // QEMU's options
	guest   *guest
	monitor *qmp.Monitor
}

// migrating is a cluster with a guest on one of two hosts.
type migrating struct {
	*e2e.VolumeSite
	initramfs      string
	source, target *vmHost
}

// checker writes files in turn, and compares each with its checksum before it writes it again. It only reads while /tmp/read exists.
const checker = `while [ ! -e /tmp/stop ]; do
  i=$((i + 1)); n=$((i % 12));
  if [ -e /tmp/sum$n ]; then echo 1 >/proc/sys/vm/drop_caches; sha1sum -c -s /tmp/sum$n || { echo file $n differs; exit; }; fi;
  if [ -e /tmp/read ]; then sync; touch /tmp/reads; else
    dd if=/dev/urandom bs=64k count=$((1 + i % 7)) 2>/dev/null >/tmp/new && cp /tmp/new /disk/$n && sync /disk/$n &&
    sha1sum </tmp/new | sed "s|-|/disk/$n|" >/tmp/sum$n || exit; fi;
  echo $i >/tmp/count.new; mv /tmp/count.new /tmp/count;
done; echo stopped >/tmp/stop`

// A guest migrates back and forth while it uses its file system. In each migration, a gateway, an agent or the control plane is killed at one
// step. Some migrations are given up, and in some the guest only reads. At last its disk grows, and its host is taken for lost.
func TestVolumeMigrates(t *testing.T) {
	e2e.Long(t)
	initramfs := packGuest(t)
	seed := *guestSeed
	if seed == 0 {
		seed = testseed.New(t)
	}
	t.Logf("seed %d", seed)
	m := newMigrating(t, initramfs, rand.New(rand.NewPCG(seed, 0)))
	m.source.guest.must("mkfs.ext4 -q /dev/vda && mount -o noatime /dev/vda /disk")
	m.source.guest.must("(" + strings.ReplaceAll(checker, "\n", " ") + ") >/tmp/checker 2>&1 &")
	m.goesOn(12)
	m.Graven("volume", "snapshot", "create", "v1@before")
	snapshot := []byte(m.Graven("volume", "export", "v1@before", "--socket", filepath.Join(m.source.dir, "v1")))
	faults := []struct {
		name string
		do   func()
	}{
		{"the source's gateway is killed", func() { m.restart(m.source, syscall.SIGKILL) }},
		{"the target's gateway is killed", func() { m.restart(m.target, syscall.SIGKILL) }},
		{"both gateways are stopped", func() { m.restart(m.source, syscall.SIGTERM); m.restart(m.target, syscall.SIGTERM) }},
		{"an agent is killed", m.restartAgent},
		{"the control plane is killed", m.restartControl},
	}
	const steps = 6
	var order []int
	for n := range *migrations {
		if len(order) == 0 {
			order = m.Random.Perm(len(faults) * steps)
		}
		fault, at := faults[order[0]/steps], order[0]%steps
		order = order[1:]
		givenUp, reads := n%6 == 4, n%3 == 2
		t.Logf("migration %d (given up: %v, the guest only reads: %v): after step %d, %s", n+1, givenUp, reads, at, fault.name)
		step := 0
		m.migrate(givenUp, reads, func() {
			if step++; step == at+1 {
				m.downloads("before", snapshot)
				fault.do()
			}
		})
	}
	g := m.source.guest
	g.must("touch /tmp/stop; while [ ! -s /tmp/stop ]; do sleep 0.1; done; sync")
	m.source.monitor.Close()
	m.Graven("volume", "resize", "v1", "512MiB", "--qmp", filepath.Join(m.source.dir, "qmp"))
	g.must("until [ $(cat /sys/block/vda/size) = 1048576 ]; do sleep 0.1; done; dd if=/dev/zero of=/dev/vda bs=4k seek=100000 count=1 conv=fsync")
	g.must("echo 3 >/proc/sys/vm/drop_caches; cat /tmp/sum* >/disk/sums && sha1sum -c -s /disk/sums && umount /disk && e2fsck -fn /dev/vda")
	m.loseHost()
}

func newMigrating(t *testing.T, initramfs string, random *rand.Rand) *migrating {
	t.Helper()
	c := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.ShortLease, 0), Random: random}}
	for range 3 {
		c.StartAgent(true)
	}
	c.Up()
	c.Until("the disks are known", func() bool { return len(c.Disks()) == 3 })
	m := &migrating{c.VolumeSite, initramfs, &vmHost{name: "h1", dir: t.TempDir()}, &vmHost{name: "h2", dir: t.TempDir()}}
	m.Graven("volume", "create", "v1", "--size", "256MiB", "--capacity", "64MiB", "--store", "cluster://")
	m.Graven("volume", "takeover", "v1", "--if-free", "--hostname", "h1")
	m.serveOn(m.source)
	m.launch(m.source, "")
	m.source.guest.answer()
	return m
}

// downloads compares a snapshot's diff, as the API sends it, with its export.
func (m *migrating) downloads(snapshot string, want []byte) {
	m.T.Helper()
	file := filepath.Join(m.T.TempDir(), "diff")
	m.Tool("curl", "-fsS", "--noproxy", "*", "--retry", "10", "-o", file, m.URLs()[0]+"/v1/volumes/v1/snapshots/"+snapshot+"/content?format=diff")
	got, err := os.ReadFile(file)
	m.OK(err)
	e2e.Compare(m.T, got, want)
}

// serveOn starts gateways until one is ready, as a service manager does.
func (m *migrating) serveOn(h *vmHost) {
	m.T.Helper()
	await.Until(m.T, func() string { return h.gateway.Stderr() }, func() bool {
		h.gateway = e2e.Start(m.T, nil, "volume", "serve", "v1", "--api", m.API, "--hostname", h.name, "--socket", filepath.Join(h.dir, "v1"), "--migration-listen", ":0")
		h.disk = h.gateway.Await(m.T, `(?s)QEMU +(-blockdev .*?-device \S+)\n|`+e2e.Leased)[1]
		return h.disk != ""
	})
}

func (m *migrating) stopOn(h *vmHost, s syscall.Signal) {
	m.T.Helper()
	h.gateway.Send(m.T, s)
	if status := h.gateway.Exit(m.T); status > 0 {
		m.T.Fatalf("the gateway on %s has ended with %d: %s", h.name, status, h.gateway.Stderr())
	}
	h.gateway = nil
}

func (m *migrating) restart(h *vmHost, s syscall.Signal) {
	m.T.Helper()
	if h.gateway != nil {
		m.stopOn(h, s)
		m.serveOn(h)
	}
}

func (m *migrating) restartAgent() {
	a := m.Agents()[m.Random.IntN(3)]
	m.OK(a.Kill())
	m.OK(a.Start())
}

func (m *migrating) restartControl() {
	for _, p := range controlProcesses(m.VolumeSite) {
		m.OK(p.Kill())
	}
	startControl(m.VolumeSite)
}

func (m *migrating) launch(h *vmHost, options string) {
	m.T.Helper()
	monitor := filepath.Join(h.dir, "qmp")
	h.guest = launch(m.T, m.initramfs, fmt.Sprintf("%s -qmp unix:%s,server=on,wait=off %s", h.disk, words.Shell(monitor), options))
	await.Until(m.T, func() string { return "QEMU does not start: " + h.guest.qemu.Stderr() + m.logs() }, func() bool {
		var err error
		h.monitor, err = qmp.Dial(m.T.Context(), monitor)
		return err == nil
	})
	m.T.Cleanup(h.monitor.Close)
}

func (m *migrating) logs() (text string) {
	for _, h := range []*vmHost{m.source, m.target} {
		if h.gateway != nil {
			text += "\n" + h.name + ":\n" + h.gateway.Stderr()
		}
	}
	return text
}

func (m *migrating) call(h *vmHost, command string, arguments map[string]any) {
	m.T.Helper()
	if err := h.monitor.Call(m.T.Context(), command, arguments, nil); err != nil {
		m.T.Fatalf("%s: %v\n%s%s", h.name, err, h.guest.qemu.Stderr(), m.logs())
	}
}

// awaitStatus waits until a query of QEMU has a status.
func (m *migrating) awaitStatus(h *vmHost, query, want string) {
	m.T.Helper()
	var got struct{ Status string }
	await.Within(m.T, guestPatience, func() string { return fmt.Sprintf("%s on %s: %s%s", query, h.name, got.Status, m.logs()) }, func() bool {
		if err := h.monitor.Call(m.T.Context(), query, nil, &got); err != nil || got.Status == "failed" || got.Status == "io-error" {
			m.T.Fatalf("%s on %s: %v, %s\n%s%s", query, h.name, err, got.Status, h.guest.qemu.Stderr(), m.logs())
		}
		return got.Status == want
	})
}

// goesOn returns when the guest has checked more files.
func (m *migrating) goesOn(files int) {
	m.T.Helper()
	g, want := m.source.guest, 0
	await.Within(m.T, guestPatience, func() string { return "the guest does not go on: " + m.logs() }, func() bool {
		m.awaitStatus(m.source, "query-status", "running")
		out := g.must("cat /tmp/checker; cat /tmp/count 2>/dev/null || echo 0")
		n, err := strconv.Atoi(strings.TrimSpace(out))
		if err != nil {
			m.T.Fatalf("the guest says %s%s%s", out, g.must("dmesg | tail"), m.logs())
		}
		if want == 0 {
			want = n + files
		}
		return n >= want
	})
}

// migrate does what a manager of virtual machines does, and calls after for each of six steps.
func (m *migrating) migrate(givenUp, reads bool, after func()) {
	m.T.Helper()
	from, to, way := m.source, m.target, "unix:"+filepath.Join(m.target.dir, "in")
	if reads {
		from.guest.must("touch /tmp/read; until [ -e /tmp/reads ]; do sleep 0.1; done; sync")
	}
	m.Until("the target joins", func() bool { // the source's lease may have ended with the control plane
		_, _, status := e2e.Run(m.T, nil, "volume", "join", "v1", "--hostname", to.name, "--api", m.API)
		return status == e2e.ExitOK
	})
	after()
	m.serveOn(to)
	after()
	m.launch(to, "-incoming "+words.Shell(way))
	after()
	speed := 1 << 40
	if givenUp {
		speed = 1 << 20
	}
	m.call(from, "migrate-set-parameters", map[string]any{"max-bandwidth": speed, "downtime-limit": 2000})
	m.call(from, "migrate", map[string]any{"uri": way})
	after()
	if givenUp {
		m.call(from, "migrate_cancel", nil)
		m.awaitStatus(from, "query-migrate", "cancelled")
		to.guest.kill()
		after()
	} else {
		m.awaitStatus(from, "query-migrate", "completed")
		after()
		m.source, m.target = to, from
	}
	m.goesOn(2)
	after()
	if !givenUp {
		from.guest.qemu.Send(m.T, syscall.SIGTERM) // it flushes its disk
		from.guest.qemu.Exit(m.T)
	}
	m.target.monitor.Close()
	m.stopOn(m.target, syscall.SIGTERM)
	m.Graven("volume", "release", "v1", "--hostname", m.target.name)
	m.source.guest.must("rm -f /tmp/read; sleep 0.1; rm -f /tmp/reads")
	m.goesOn(2)
	if v := m.Show().Volume("v1"); len(v.Hosts) != 1 || v.Hosts[0].Host != m.source.name {
		m.T.Fatalf("the guest is on %s, and its volume on %+v", m.source.name, v.Hosts)
	}
}

// loseHost freezes the guest's gateway, starts the guest on the other host, and lets the first one come back.
func (m *migrating) loseHost() {
	m.T.Helper()
	old := m.source
	old.gateway.Send(m.T, syscall.SIGSTOP)
	old.guest.send("dd if=/dev/zero of=/dev/vda bs=64k count=1 conv=fsync") // over the superblock
	m.Graven("volume", "takeover", "v1", "--hostname", m.target.name)
	m.serveOn(m.target)
	old.gateway.Send(m.T, syscall.SIGCONT)
	var err error
	old.monitor, err = qmp.Dial(m.T.Context(), filepath.Join(old.dir, "qmp"))
	m.OK(err)
	defer old.monitor.Close()
	m.Until("the old guest is paused by an error", func() bool {
		var got struct{ Status string }
		m.OK(old.monitor.Call(m.T.Context(), "query-status", nil, &got))
		return got.Status == "io-error"
	})
	g := launch(m.T, m.initramfs, m.target.disk)
	g.answer()
	g.must("e2fsck -fn /dev/vda && mount /dev/vda /disk && sha1sum -c -s /disk/sums")
}
