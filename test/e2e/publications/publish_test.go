package publications

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/latewrites"
)

func connectTo(h *e2e.PublishedSite, client int) (c latewrites.Conn) {
	h.T.Helper()
	var err error
	await.Until(h.T, func() string { return fmt.Sprint(err) }, func() bool { c.Conn, err = h.Dial(client, 3); return err == nil })
	h.T.Cleanup(func() { _ = c.Close() })
	return c
}

func wantRefused(h *e2e.PublishedSite, client int, text string) {
	h.T.Helper()
	if _, err := h.Dial(client, 3); err == nil || !strings.Contains(err.Error(), text) {
		h.T.Errorf("client %d: %v, want a refusal with %q", client, err, text)
	}
}

func wantFailure(h *e2e.PublishedSite, text string, args ...string) {
	h.T.Helper()
	if _, errs, status := e2e.Run(h.T, nil, append(args, "--api", h.API)...); status == 0 || !strings.Contains(errs, text) {
		h.T.Errorf("%s: exit status %d, want a failure with %q\n%s", args, status, text, errs)
	}
}

func TestPublishedVolumeOutlastsItsAgents(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "publish", "v1")
	c, n := connectTo(h, 0), uint64(0)
	after := func(what string, fault func(host string, gateway int)) (former string) {
		v := h.Served(0)
		n++
		h.OK(c.Put(0, n))
		begun := time.Now()
		fault(v.Publication.DaemonID, int(v.Log.Writer.PID))
		_, _ = c.Get(0)               // a hanging gateway is replaced sooner if a client waits
		_, _ = io.Copy(io.Discard, c) // until the proxy ends the connection
		c = connectTo(h, 0)
		if got, err := c.Get(0); got != n || errors.Join(err, c.Put(1, n)) != nil || h.Served(v.Log.Epoch).Publication.DaemonID == v.Publication.DaemonID {
			t.Fatalf("after %s: %d, want %d from another agent: %v", what, got, n, err)
		}
		t.Logf("%s: %v", what, time.Since(begun))
		wantRefused(h, 1, "client "+e2e.ClientName(0)+" has it")
		return v.Publication.DaemonID
	}
	h.OK(h.Agent(after("kill", func(id string, _ int) { h.OK(h.Agent(id).Kill()) })).Start())
	h.Up()
	h.OK(h.Agent(after("stop", func(id string, _ int) { h.OK(h.Agent(id).Stop()) })).Start())
	h.Up()
	frozen := 0
	after("frozen gateway", func(_ string, pid int) { frozen = pid; h.OK(syscall.Kill(pid, syscall.SIGSTOP)) })
	h.OK(syscall.Kill(frozen, syscall.SIGCONT))
	h.Until("the former gateway exits", func() bool { return e2e.PIDGone(frozen) })
	h.Graven("daemon", "undrain", after("drain", func(id string, _ int) { h.Graven("daemon", "drain", id) }))
	h.WithoutServers(func() { h.OK(connectTo(h, 0).Put(0, 9)) })

	h.Served(0)
	wantFailure(h, "evict them with --force (conflict)\nhint: `graven volume show v1`", "volume", "unpublish", "v1")
	h.Graven("volume", "takeover", "v1", "--hostname", e2e.ClientName(1))
	wantRefused(h, 0, "was evicted")
	connectTo(h, 1).Disconnect()
	h.Graven("volume", "unpublish", "v1")
	h.Graven("volume", "rm", "v1", "--yes")
}

// An agent that stops hands the gateway on, so the last agent has it when the cluster is down.
func TestPublicationOutlastsItsCluster(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "publish", "v1")
	h.Graven("volume", "evict", "v1", e2e.ClientName(2), "--force")
	for n, end := range []func(*fleet.Process) error{(*fleet.Process).Stop, (*fleet.Process).Kill} {
		h.OK(connectTo(h, 0).Put(0, uint64(n+1)))
		for _, a := range h.Agents() {
			h.OK(end(a.Process))
		}
		h.WithoutServers(func() {
			for _, a := range h.Agents() {
				h.OK(a.Start())
			}
		})
		h.Served(0)
		wantRefused(h, 1, "client "+e2e.ClientName(0)+" has it")
		wantRefused(h, 2, "was evicted")
		if got, err := connectTo(h, 0).Get(0); got != uint64(n+1) {
			t.Fatalf("%d, want %d: %v", got, n+1, err)
		}
	}
}

func TestPublishedVolumeRaisesAlarms(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "publish", "v1")
	h.Until("two machines with one name are noticed", func() bool {
		connectTo(h, 0)
		return slices.Contains(h.Alarms(), openapi.AlarmClientContested)
	})
	if metrics := h.Fetch(h.URLs()[0] + "/metrics"); !strings.Contains(metrics, `graven_volume_clients{state="connected",volume="v1"} 1`) {
		t.Error("the metrics lack the client")
	}
	h.Until("the status has the volume and its client", func() bool {
		counts := e2e.Shown[openapi.Status](h.Site, "status").Volumes
		return counts.Published == 1 && counts.ConnectedClients == 1
	})
	for _, a := range h.Agents()[:3] { // no gateway can listen any more
		h.OK(a.Stop())
		a.AddArgs("--gateway-listen", h.Proxy(3))
		h.OK(a.Start())
	}
	h.Until("the reason is known", func() bool {
		return slices.Contains(h.Alarms(), openapi.AlarmPublicationDown) && strings.Contains(h.Volume().Publication.Problem, "--gateway-listen")
	})
	h.Graven("volume", "unpublish", "v1", "--force")
}

func TestPublishedVolumeGrowsUnderQEMU(t *testing.T) {
	disk.Tool(t, "qemu-system-x86_64")
	h := e2e.NewPublishedSite(t, e2e.LongLease)
	printed := h.Graven("volume", "publish", "v1", "--shared")
	local, _ := h.LocalProxy("h1")
	for _, options := range []string{e2e.QEMUOptions(printed), e2e.QEMUOptions(local.Stdout())} {
		g := e2e.StartIdleGuest(t, strings.ReplaceAll(options, "\\\n", ""))
		mib := int(h.Volume().SizeBytes>>20) + 4
		h.Graven("volume", "resize", "v1", fmt.Sprint(mib, "MiB"), "--qmp", g.QMP)
		g.Sees(mib)
	}
}

func TestPublicationOutlastsARestore(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	backUp := func(name string) string {
		dir := filepath.Join(h.Dir(), name)
		h.WithoutServers(func() { h.CopyEtcd(dir) })
		return dir
	}
	restore := func(dir string, meanwhile func()) {
		h.WithoutServers(func() {
			meanwhile()
			h.PutEtcdBack(dir)
			h.OK(h.StartEtcd(h.Ctx()))
		})
	}
	backup := backUp("unpublished")
	h.Until("an agent takes the volume", func() bool {
		_, _, status := e2e.Run(t, nil, "volume", "publish", "v1", "--api", h.API)
		return status == 0
	})
	h.Graven("volume", "evict", "v1", e2e.ClientName(1), "--force")
	c := connectTo(h, 0)
	restore(backup, func() {})
	h.Served(0)
	h.OK(c.Put(0, 1))
	h.Fail(0) // the next gateway has only the record
	wantRefused(h, 1, "was evicted")
	wantRefused(h, 2, "has it")

	backup = backUp("published")
	for range 10 { // etcd's revision must fall
		h.Graven("volume", "evict", "v1", e2e.ClientName(2), "--force")
	}
	h.Fail(0)
	v := h.Served(0)
	restore(backup, func() { h.OK(h.Agent(v.Publication.DaemonID).Kill()) })
	if got, err := connectTo(h, 0).Get(0); got != 1 {
		t.Errorf("%d, %v", got, err)
	}
}
