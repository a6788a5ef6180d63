package figures

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// host runs command lines, whose words contain no spaces.
type host struct {
	b       *testing.B
	api     string
	enter   []string // the command that enters the host's namespaces or cgroup
	program string   // "" for this source
}

func (h host) exec(format string, args ...any) *e2e.Process {
	h.b.Helper()
	words := slices.Concat(h.enter, strings.Fields(fmt.Sprintf(format, args...)))
	return e2e.StartProgram(h.b, nil, words[0], words[1:]...)
}

func (h host) run(format string, args ...any) string {
	h.b.Helper()
	return finish(h.b, h.exec(format, args...))
}

func (h host) start(format string, args ...any) *e2e.Process {
	h.b.Helper()
	return h.exec("%s %s --api %s", cmp.Or(h.program, "graven"), fmt.Sprintf(format, args...), h.api)
}

func (h host) graven(format string, args ...any) string {
	h.b.Helper()
	return finish(h.b, h.start(format, args...))
}

// unshare returns a host with new namespaces, and the process that keeps them.
func (h host) unshare(kinds ...string) (_ host, pid int) {
	h.b.Helper()
	if os.Geteuid() != 0 {
		h.b.Fatal("this benchmark creates namespaces: run it as root")
	}
	p := e2e.StartProgram(h.b, nil, "unshare", append(slices.Clone(kinds), "sh", "-c", "echo ready; exec sleep infinity")...)
	p.Await(h.b, "ready")
	h.enter = append([]string{"nsenter", fmt.Sprint("--target=", p.PID())}, kinds...)
	return h, p.PID()
}

type gateway struct {
	*e2e.Process
	b   *testing.B
	uri string
}

func (h host) serve(volume string, flags ...string) gateway {
	h.b.Helper()
	p := h.start("volume serve %s --socket %s/s --migration-listen :0 -o json %s", volume, h.b.TempDir(), strings.Join(flags, " "))
	return gateway{p, h.b, p.Await(h.b, `"uri": "(.*)"`)[1]}
}

func (g gateway) stop() {
	g.b.Helper()
	g.Send(g.b, syscall.SIGTERM)
	finish(g.b, g.Process)
}

// template creates a full, idle volume with the snapshot s.
func (h host) template(volume, size string) {
	h.b.Helper()
	h.graven("volume create %s --size %s", volume, size)
	g := h.serve(volume)
	g.fio(fill)
	h.graven("volume snapshot create %s@s", volume)
	g.stop()
}

// cluster is `graven dev` with its three agents.
type cluster struct {
	host
	*e2e.Dev
}

func newCluster(b *testing.B, flags ...string) cluster {
	b.Helper()
	dev := e2e.StartDev(b, b.TempDir(), flags...)
	return cluster{host{b: b, api: dev.API}, dev}
}

func (c cluster) agents() (pids []int) {
	for _, id := range []string{"d1", "d2", "d3"} {
		pid, _ := c.Agent(id)
		pids = append(pids, pid)
	}
	return pids
}

func (c cluster) paths(pattern string) []string {
	c.b.Helper()
	paths, err := filepath.Glob(filepath.Join(c.Data, pattern))
	if len(paths) == 0 {
		c.b.Fatalf("%s has no %s: %v", c.Data, pattern, err)
	}
	return paths
}

// remote returns a host that can't see the store disks, so its gateways read from the agents.
func (c cluster) remote() host {
	c.b.Helper()
	h, _ := c.unshare("--mount")
	for _, dir := range c.paths("d?/store") {
		h.run("mount -t tmpfs none %s", dir)
	}
	return h
}
