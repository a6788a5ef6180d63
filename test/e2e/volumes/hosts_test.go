package volumes

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// The commands for a volume's hosts and their refusals, and a migration between hosts that have certificates of their own.
func TestVolumeHosts(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "256M")
	tls, other := filepath.Join(c.Data, "tls"), t.TempDir()
	for _, host := range []string{"h1", "h2", "h3"} {
		e2e.Must(t, "ca", "issue", "client", host, "--dir", tls, "--out", tls, "--group", "gateways")
	}
	e2e.Must(t, "ca", "init", "--dir", other)
	e2e.Must(t, "ca", "issue", "client", "h4", "--dir", other, "--out", tls, "--group", "gateways")
	on := func(host, command string, want int, text string) string {
		t.Helper()
		out, errs, status := e2e.Run(t, nil, slices.Concat([]string{"volume"}, strings.Fields(command), []string{"--hostname", host}, c.As(host))...)
		if status != want || !strings.Contains(out+errs, text) {
			t.Fatalf("%s on %s: %d\n%s%s\nwant %d with %q", command, host, status, out, errs, want, text)
		}
		return out
	}
	serve := func(host, state string) *e2e.Gateway {
		t.Helper()
		s := c.ServeVolume(t, "v1", append(c.As(host), "--hostname", host, "--migration-listen", ":0")...)
		if !strings.Contains(s.Process.Stdout(), `"state": "`+state+`"`) {
			t.Fatalf("the gateway on %s is not %s: %s", host, state, s.Process.Stdout())
		}
		return s
	}
	refused := func(s *e2e.Gateway, want string) {
		t.Helper()
		if out, err := s.IO("read 0 4k"); err == nil || !strings.Contains(out, want) {
			t.Fatalf("%v: %s\nwant %q", err, out, want)
		}
	}
	e2e.Must(t, append([]string{"volume", "create", "v1", "--size", "64M", "--capacity", "64M"}, c.As("h1")...)...)
	on("h2", "join v1", e2e.ExitFailed, "no gateway serves it")
	on("h2", "join v2", e2e.ExitFailed, "`graven volume ls` lists the volumes")
	on("h2", "release v1", e2e.ExitOK, "Nothing was changed")
	on("h2", "release v1 --entry 7", e2e.ExitUsage, "must be the ID that")
	on("h2", "serve v1 --migration-listen 0.0.0.0:7100", e2e.ExitUsage, "that the other hosts can connect to")
	h1 := serve("h1", "serving")
	h1.Must("write -P 1 0 40M")
	e2e.Must(t, append([]string{"volume", "snapshot", "create", "v1@monday"}, c.As("h1")...)...)
	h2 := serve("h2", "waiting")
	refused(h2, "it is on host h1; if it no longer runs there, `graven volume takeover v1`")
	on("h2", "takeover v1 --if-free", e2e.ExitFailed, "it is on host h1")
	on("h1", "join v1", e2e.ExitFailed, "on host h1 already")
	on("h4", "join v1", e2e.ExitFailed, "certificate")

	type entry struct {
		EntryID string `json:"entry_id"`
	}
	first, err := apicall.Decoded[entry]([]byte(on("h2", "join v1 -o json", e2e.ExitOK, "")))
	if err != nil {
		t.Fatal(err)
	}
	on("h2", "join v1", e2e.ExitOK, "h1, migrating to h2")
	on("h2", "release v1 --entry "+first.EntryID, e2e.ExitOK, "Nothing was changed")
	on("h3", "join v1", e2e.ExitFailed, "being migrated from host h1 to h2")
	h2.Must("read -P 1 0 32M", "read -P 0 40M 512")
	h1.Must("write -P 2 1M 4k")
	h2.Must("read -P 2 1M 4k", "write -P 3 2M 4k", "read -P 2 1M 4k", "read -P 3 2M 4k")
	refused(h1, "it is on host h2")

	h2.Stop()
	refused(h1, "it is on host h2") // it is pinned there
	on("h1", "takeover v1", e2e.ExitOK, "h1, pinned")
	h1.Must("read -P 3 2M 4k")
	// A backup copies only what has changed, although the volume has moved, and has been off.
	e2e.Must(t, append([]string{"volume", "snapshot", "create", "v1@tuesday"}, c.As("h1")...)...)
	changed := e2e.Output(t, disk.Tool(t, "nbdinfo"), "--map=qemu:dirty-bitmap:monday", "--totals", strings.Replace(h1.URI, "/v1?", "/v1@tuesday?", 1))
	if !regexp.MustCompile(`(?m)^ *8192 .* dirty$`).MatchString(changed) {
		t.Errorf("two blocks have changed, and a backup learns:\n%s", changed)
	}
	if _, errs, status := e2e.Run(t, nil, append([]string{"volume", "rename", "v1", "v2"}, c.As("h1")...)...); status != e2e.ExitFailed || !strings.Contains(errs, "stop its gateway") {
		t.Errorf("rename a served volume: %d, %s", status, errs)
	}
	h1.Stop()
	on("h1", "release v1", e2e.ExitOK, "none")
	e2e.Must(t, append([]string{"volume", "rename", "v1", "v2"}, c.As("h1")...)...)
	c.ServeVolume(t, "v2", c.As("h3")...).Must("read -P 3 2M 4k")
}

// QEMU does not start on a target where its first write would wait for ever.
func TestTargetLacksSomething(t *testing.T) {
	e2e.Long(t)
	c, store := e2e.VolumeCluster(t, e2e.LongLease), t.TempDir()
	e2e.Must(t, "volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	c.ServeVolume(t, "v1", "--hostname", "h1", "--migration-listen", ":0")
	e2e.Must(t, "volume", "join", "v1", "--hostname", "h2", "--api", c.API)
	h2 := c.ServeVolume(t, "v1", "--hostname", "h2")
	refused := func(want string) {
		t.Helper()
		if out, err := h2.IO("length"); err == nil || !strings.Contains(out, "can't be migrated to host h2") || !strings.Contains(out, want) {
			t.Errorf("%v: %s\nwant %q", err, out, want)
		}
	}
	away := filepath.Join(t.TempDir(), "away")
	if err := os.Rename(store, away); err != nil {
		t.Fatal(err)
	}
	refused("no such file or directory")
	if err := os.Rename(away, store); err != nil {
		t.Fatal(err)
	}
	c.Kill("d1")
	h2.Must("read 0 4k")
	c.Kill("d2")
	c.AwaitState("d2", openapi.DaemonDown)
	refused("it reaches 1 of the log's replicas, and needs 2")
}

// Two hosts run a gateway of the volume, and are restarted one after the other under its clients. It stays where those are.
func TestVolumeStaysWithItsHost(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewVolumeSite(t, e2e.ShortLease, rand.New(rand.NewPCG(1, 0)))
	socket := filepath.Join(t.TempDir(), "v1")
	standby := func() *e2e.Process {
		p := e2e.Start(t, nil, "volume", "serve", "v1", "--api", h.API, "--socket", socket, "--hostname", "other")
		p.Await(t, "so this gateway waits")
		return p
	}
	before := h.Show().Volume("v1").Hosts
	other := standby()
	for i, a := range h.Agents() {
		h.OK(a.Kill())
		switch i {
		case 0:
			h.KillGateway()
			h.Until("its lease ends", func() bool { return h.Show().Volume("v1").Log.Writer == nil })
			fallthrough
		case 1:
			other.Send(t, syscall.SIGKILL)
			other.Exit(t)
			other = standby()
		}
		h.OK(a.Start())
		if i == 0 {
			h.Serve()
		}
		h.More()
		h.Up()
	}
	h.StopGateway()
	h.More()
	h.CompareDisk(h.Areas...)
	// A host that has lost the volume comes back with another entry.
	after := h.Show().Volume("v1").Hosts
	if len(before) != 1 || len(after) != 1 || after[0].EntryID != before[0].EntryID {
		t.Errorf("the volume's hosts were %+v, and are %+v", before, after)
	}
	if taken := h.Journal(string(openapi.JournalVolumeTakenOver)); len(taken) > 0 {
		t.Errorf("the volume was taken over: %+v", taken)
	}
}
