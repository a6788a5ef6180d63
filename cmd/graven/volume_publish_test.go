package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/internal/test/fleet"
	"github.com/gravenio/graven/internal/test/latewrites"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/nbd"
)

var failovers = flag.Int("failovers", 4, "how often the tests of published volumes kill an agent, a gateway or the servers")

// publishedSite has three agents that run gateways, and d4, which is only a proxy. Clients differ by their addresses.
type publishedSite struct {
	*copiesLoad
	ip string
}

// newPublishedSite has a volume v1 that is not yet published. proxyFlags are for d4.
func newPublishedSite(t *testing.T, proxyFlags ...string) *publishedSite {
	t.Helper()
	skipShort(t)
	h := &publishedSite{copiesLoad: &copiesLoad{&torture{site: newSite(t, 0)}}}
	h.ip, _, _ = net.SplitHostPort(strings.TrimPrefix(h.URLs()[0], "http://"))
	for i := range 3 {
		h.addAgent(true, "--nbd-listen", h.proxy(i), "--gateway-listen", h.ip+":0")
	}
	h.until("the disks are known", func() bool { return len(h.disks()) == 3 })
	h.graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB")
	h.addAgent(false, append([]string{"--nbd-listen", h.proxy(3), "--gateways", "0"}, proxyFlags...)...)
	h.up()
	return h
}

func (h *publishedSite) proxy(i int) string { return net.JoinHostPort(h.ip, fmt.Sprint(7400+i)) }
func (h *publishedSite) volume() openapi.Volume {
	return h.show().volume("v1")
}
func clientName(n int) string { return fmt.Sprint("127.0.1.", n+1) }

func (h *publishedSite) dial(client, proxy int) (*nbd.Link, error) {
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(clientName(client))}}).Dial("tcp", h.proxy(proxy))
	if err != nil {
		return nil, err
	}
	return nbd.NewLink(h.t.Context(), conn, "v1")
}

func (h *publishedSite) connect(client int) (c latewrites.Conn) {
	h.t.Helper()
	var err error
	await.Until(h.t, func() string { return fmt.Sprint(err) }, func() bool { c.Conn, err = h.dial(client, 3); return err == nil })
	h.t.Cleanup(func() { _ = c.Close() })
	return c
}

func (h *publishedSite) wantRefused(client int, text string) {
	h.t.Helper()
	if _, err := h.dial(client, 3); err == nil || !strings.Contains(err.Error(), text) {
		h.t.Errorf("client %d: %v, want a refusal with %q", client, err, text)
	}
}

func (h *publishedSite) wantFailure(text string, args ...string) {
	h.t.Helper()
	if _, errs, status := graven(h.t, nil, append(args, "--api", h.api)...); status == 0 || !strings.Contains(errs, text) {
		h.t.Errorf("%s: exit status %d, want a failure with %q\n%s", args, status, text, errs)
	}
}

// served waits for a gateway in an epoch after this one.
func (h *publishedSite) served(after int64) (v openapi.Volume) {
	h.t.Helper()
	await.Until(h.t, func() string { return h.graven("volume", "show", "v1") + h.graven("events", "ls") }, func() bool {
		v = h.volume()
		return v.Publication != nil && v.Publication.State == openapi.PublicationServing && v.Log.Epoch > after
	})
	return v
}

func (h *publishedSite) withoutServers(f func()) {
	h.t.Helper()
	for _, srv := range h.Servers() {
		h.ok(srv.Kill())
	}
	f()
	for _, srv := range h.Servers() {
		h.ok(srv.Start())
		h.ok(srv.Ready(h.ctx()))
	}
	h.up()
}

// fail kills the hosting agent, the proxy, the gateway, or the servers with the hosting agent, and brings them back.
func (h *publishedSite) fail(round int) {
	h.t.Helper()
	v := h.served(0)
	victim := h.agentOf(v.Publication.DaemonID)
	switch round % 4 {
	case 0:
		h.ok(victim.Kill())
	case 1:
		victim, v.Log.Epoch = h.agentOf("d4"), 0
		h.ok(victim.Kill())
	case 2:
		h.ok(syscall.Kill(int(v.Log.Writer.PID), syscall.SIGKILL))
	case 3:
		h.withoutServers(func() { h.ok(victim.Kill()) })
	}
	if h.served(v.Log.Epoch); !victim.Running() {
		h.ok(victim.Start())
		h.up()
	}
}

func TestPublishedVolumeOutlastsItsAgents(t *testing.T) {
	h := newPublishedSite(t)
	h.graven("volume", "publish", "v1")
	c, n := h.connect(0), uint64(0)
	after := func(what string, fault func(host string, gateway int)) (former string) {
		v := h.served(0)
		n++
		h.ok(c.Put(0, n))
		begun := time.Now()
		fault(v.Publication.DaemonID, int(v.Log.Writer.PID))
		_, _ = io.Copy(io.Discard, c) // until the proxy ends the connection
		c = h.connect(0)
		if got, err := c.Get(0); got != n || errors.Join(err, c.Put(1, n)) != nil || h.served(v.Log.Epoch).Publication.DaemonID == v.Publication.DaemonID {
			t.Fatalf("after %s: %d, want %d from another agent: %v", what, got, n, err)
		}
		t.Logf("%s: %v", what, time.Since(begun))
		h.wantRefused(1, "client "+clientName(0)+" has it")
		return v.Publication.DaemonID
	}
	h.ok(h.agentOf(after("kill", func(id string, _ int) { h.ok(h.agentOf(id).Kill()) })).Start())
	h.up()
	h.ok(h.agentOf(after("stop", func(id string, _ int) { h.ok(h.agentOf(id).Stop()) })).Start())
	h.up()
	frozen := 0
	after("frozen gateway", func(_ string, pid int) { frozen = pid; h.ok(syscall.Kill(pid, syscall.SIGSTOP)) })
	h.ok(syscall.Kill(frozen, syscall.SIGCONT))
	h.until("the former gateway exits", func() bool { return pidGone(frozen) })
	h.graven("daemon", "undrain", after("drain", func(id string, _ int) { h.graven("daemon", "drain", id) }))
	h.withoutServers(func() { h.ok(h.connect(0).Put(0, 9)) })

	h.served(0)
	h.wantFailure("evict them with --force (conflict)\nhint: `graven volume show v1`", "volume", "unpublish", "v1")
	h.graven("volume", "takeover", "v1", "--hostname", clientName(1))
	h.wantRefused(0, "was evicted")
	h.connect(1).Disconnect()
	h.graven("volume", "unpublish", "v1")
	h.graven("volume", "rm", "v1", "--yes")
}

// An agent that stops hands the gateway on, so the last agent has it when the cluster is down.
func TestPublicationOutlastsItsCluster(t *testing.T) {
	h := newPublishedSite(t)
	h.graven("volume", "publish", "v1")
	h.graven("volume", "evict", "v1", clientName(2))
	for n, end := range []func(*fleet.Process) error{(*fleet.Process).Stop, (*fleet.Process).Kill} {
		h.ok(h.connect(0).Put(0, uint64(n+1)))
		for _, a := range h.Agents() {
			h.ok(end(a.Process))
		}
		h.withoutServers(func() {
			for _, a := range h.Agents() {
				h.ok(a.Start())
			}
		})
		h.served(0)
		h.wantRefused(1, "client "+clientName(0)+" has it")
		h.wantRefused(2, "was evicted")
		if got, err := h.connect(0).Get(0); got != uint64(n+1) {
			t.Fatalf("%d, want %d: %v", got, n+1, err)
		}
	}
}

func TestPublishedVolumeRaisesAlarms(t *testing.T) {
	h := newPublishedSite(t)
	h.graven("volume", "publish", "v1")
	h.until("two machines with one name are noticed", func() bool {
		h.connect(0)
		return slices.Contains(h.alarms(), openapi.AlarmClientContested)
	})
	if metrics := h.fetch(h.URLs()[0] + "/metrics"); !strings.Contains(metrics, `graven_volume_clients{state="connected",volume="v1"} 1`) {
		t.Error("the metrics lack the client")
	}
	h.until("the status has the volume and its client", func() bool {
		counts := shown[openapi.Status](h.site, "status").Volumes
		return counts.Published == 1 && counts.ConnectedClients == 1
	})
	for _, a := range h.Agents()[:3] { // no gateway can listen any more
		h.ok(a.Stop())
		a.AddArgs("--gateway-listen", h.proxy(3))
		h.ok(a.Start())
	}
	h.until("the reason is known", func() bool {
		return slices.Contains(h.alarms(), openapi.AlarmPublicationDown) && strings.Contains(h.volume().Publication.Problem, "--gateway-listen")
	})
	h.graven("volume", "unpublish", "v1", "--force")
}

func TestPublishedVolumeGrowsUnderQEMU(t *testing.T) {
	disk.Tool(t, "qemu-system-x86_64")
	h := newPublishedSite(t)
	printed := h.graven("volume", "publish", "v1", "--shared")
	bridge, _ := h.bridge("h1")
	for _, options := range []string{qemuOptions(printed), qemuOptions(bridge.stdout())} {
		g := startIdleGuest(t, strings.ReplaceAll(options, "\\\n", ""))
		mib := int(h.volume().SizeBytes>>20) + 4
		h.graven("volume", "resize", "v1", fmt.Sprint(mib, "MiB"), "--qmp", g.qmp)
		g.sees(mib)
	}
}

func TestPublicationOutlastsARestore(t *testing.T) {
	h := newPublishedSite(t)
	backUp := func(name string) string {
		dir := filepath.Join(h.Dir(), name)
		h.withoutServers(func() { h.copyEtcd(dir) })
		return dir
	}
	restore := func(dir string, meanwhile func()) {
		h.withoutServers(func() {
			meanwhile()
			h.putEtcdBack(dir)
			h.ok(h.StartEtcd(h.ctx()))
		})
	}
	backup := backUp("unpublished")
	h.until("an agent takes the volume", func() bool {
		_, _, status := graven(t, nil, "volume", "publish", "v1", "--api", h.api)
		return status == 0
	})
	h.graven("volume", "evict", "v1", clientName(1))
	c := h.connect(0)
	restore(backup, func() {})
	h.served(0)
	h.ok(c.Put(0, 1))
	h.fail(0) // the next gateway has only the record
	h.wantRefused(1, "was evicted")
	h.wantRefused(2, "has it")

	backup = backUp("published")
	for range 10 { // etcd's revision must fall
		h.graven("volume", "evict", "v1", clientName(2))
	}
	h.fail(0)
	v := h.served(0)
	restore(backup, func() { h.ok(h.agentOf(v.Publication.DaemonID).Kill()) })
	if got, err := h.connect(0).Get(0); got != 1 {
		t.Errorf("%d, %v", got, err)
	}
}

func TestPublicationStopsTheLastRelease(t *testing.T) {
	h := newPublishedSite(t)
	old, second := releasedProgram(t, release.Last().Version), h.Servers()[1]
	h.serves(second, old)
	h.api = h.URLs()[0]
	h.until("the older server is known", func() bool {
		_, errs, status := graven(t, nil, "volume", "publish", "v1", "--api", h.api)
		if status == 0 {
			t.Fatal("the volume was published beside an older server")
		}
		return strings.Contains(errs, "upgrade them first")
	})
	h.serves(second, disk.Tool(t, "graven"))
	h.graven("volume", "publish", "v1")
	c := h.connect(0)
	for _, args := range [][]string{{"takeover", "v1"}, {"serve", "v1", "--takeover", "--socket", filepath.Join(t.TempDir(), "s")}, {"rm", "v1", "--yes"}} {
		if p := startProgram(t, nil, old, slices.Concat([]string{"volume"}, args, []string{"--api", h.api})...); p.exit(t) == 0 {
			t.Errorf("%s has succeeded:\n%s", args, p.stdout())
		}
	}
	h.ok(c.Put(0, 1))
	h.refusesKey(second, old, "/graven/hosts/"+h.volume().VolumeID)
	c.Disconnect()
	h.graven("volume", "unpublish", "v1")
	h.serves(second, old)
}
