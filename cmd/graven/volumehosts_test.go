package main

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
	gatewaysocket "github.com/gravenio/graven/internal/socket"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/openapi"
)

// The commands for a volume's hosts and their refusals, and a migration between hosts that have certificates of their own.
func TestVolumeHosts(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--tls", "--pool-size", "256M", "--ttl", "2s")
	tls, other := filepath.Join(c.data, "tls"), t.TempDir()
	for _, host := range []string{"h1", "h2", "h3"} {
		must(t, "ca", "issue", "client", host, "--dir", tls, "--out", tls, "--group", "gateways")
	}
	must(t, "ca", "init", "--dir", other)
	must(t, "ca", "issue", "client", "h4", "--dir", other, "--out", tls, "--group", "gateways")
	on := func(host, command string, want int, text string) string {
		t.Helper()
		out, errs, status := graven(t, nil, slices.Concat([]string{"volume"}, strings.Fields(command), []string{"--hostname", host}, c.as(host))...)
		if status != want || !strings.Contains(out+errs, text) {
			t.Fatalf("%s on %s: %d\n%s%s\nwant %d with %q", command, host, status, out, errs, want, text)
		}
		return out
	}
	serve := func(host, state string) *served {
		t.Helper()
		s := c.serveVolume(t, "v1", append(c.as(host), "--hostname", host, "--migration-listen", ":0")...)
		if !strings.Contains(s.gateway.stdout(), `"state": "`+state+`"`) {
			t.Fatalf("the gateway on %s is not %s: %s", host, state, s.gateway.stdout())
		}
		return s
	}
	refused := func(s *served, want string) {
		t.Helper()
		if out, err := s.io("read 0 4k"); err == nil || !strings.Contains(out, want) {
			t.Fatalf("%v: %s\nwant %q", err, out, want)
		}
	}
	must(t, append([]string{"volume", "create", "v1", "--size", "64M", "--capacity", "64M"}, c.as("h1")...)...)
	on("h2", "join v1", exitFailed, "no gateway serves it")
	on("h2", "join v2", exitFailed, "`graven volume ls` lists the volumes")
	on("h2", "release v1", exitOK, "Nothing was changed")
	on("h2", "release v1 --entry 7", exitUsage, "must be the ID that")
	on("h2", "serve v1 --migration-listen 0.0.0.0:7100", exitUsage, "that the other hosts can connect to")
	h1 := serve("h1", "serving")
	h1.must("write -P 1 0 40M")
	must(t, append([]string{"volume", "snapshot", "create", "v1@monday"}, c.as("h1")...)...)
	h2 := serve("h2", "waiting")
	refused(h2, "it is on host h1; if it no longer runs there, `graven volume takeover v1`")
	on("h2", "takeover v1 --if-free", exitFailed, "it is on host h1")
	on("h1", "join v1", exitFailed, "on host h1 already")
	on("h4", "join v1", exitFailed, "certificate")

	type entry struct {
		EntryID string `json:"entry_id"`
	}
	first, err := apicall.Decoded[entry]([]byte(on("h2", "join v1 -o json", exitOK, "")))
	if err != nil {
		t.Fatal(err)
	}
	on("h2", "join v1", exitOK, "h1, migrating to h2")
	on("h2", "release v1 --entry "+first.EntryID, exitOK, "Nothing was changed")
	on("h3", "join v1", exitFailed, "being migrated from host h1 to h2")
	h2.must("read -P 1 0 32M", "read -P 0 40M 512")
	h1.must("write -P 2 1M 4k")
	h2.must("read -P 2 1M 4k", "write -P 3 2M 4k", "read -P 2 1M 4k", "read -P 3 2M 4k")
	refused(h1, "it is on host h2")

	h2.stop()
	refused(h1, "it is on host h2") // it is pinned there
	on("h1", "takeover v1", exitOK, "h1, pinned")
	h1.must("read -P 3 2M 4k")
	// A backup copies only what has changed, although the volume has moved, and has been off.
	must(t, append([]string{"volume", "snapshot", "create", "v1@tuesday"}, c.as("h1")...)...)
	changed := runOf(t, disk.Tool(t, "nbdinfo"), "--map=qemu:dirty-bitmap:monday", "--totals", strings.Replace(h1.uri, "/v1?", "/v1@tuesday?", 1))
	if !regexp.MustCompile(`(?m)^ *8192 .* dirty$`).MatchString(changed) {
		t.Errorf("two blocks have changed, and a backup learns:\n%s", changed)
	}
	if _, errs, status := graven(t, nil, append([]string{"volume", "rename", "v1", "v2"}, c.as("h1")...)...); status != exitFailed || !strings.Contains(errs, "stop its gateway") {
		t.Errorf("rename a served volume: %d, %s", status, errs)
	}
	h1.stop()
	on("h1", "release v1", exitOK, "none")
	must(t, append([]string{"volume", "rename", "v1", "v2"}, c.as("h1")...)...)
	c.serveVolume(t, "v2", c.as("h3")...).must("read -P 3 2M 4k")
}

// QEMU does not start on a target where its first write would wait for ever.
func TestTargetLacksSomething(t *testing.T) {
	skipShort(t)
	c, store := volumeCluster(t), t.TempDir()
	must(t, "volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	c.serveVolume(t, "v1", "--hostname", "h1", "--migration-listen", ":0")
	must(t, "volume", "join", "v1", "--hostname", "h2", "--api", c.api)
	h2 := c.serveVolume(t, "v1", "--hostname", "h2")
	refused := func(want string) {
		t.Helper()
		if out, err := h2.io("length"); err == nil || !strings.Contains(out, "can't be migrated to host h2") || !strings.Contains(out, want) {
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
	c.kill("d1")
	h2.must("read 0 4k")
	c.kill("d2")
	c.awaitState("d2", openapi.DaemonDown)
	refused("it reaches 1 of the log's replicas, and needs 2")
}

// Two hosts run a gateway of the volume, and are restarted one after the other under its clients. It stays where those are.
func TestVolumeStaysWithItsHost(t *testing.T) {
	skipShort(t)
	h := newTorture(t, rand.New(rand.NewPCG(1, 0)))
	socket := filepath.Join(t.TempDir(), "v1")
	standby := func() *process {
		p := start(t, nil, "volume", "serve", "v1", "--api", h.api, "--socket", socket, "--hostname", "other")
		p.await(t, "so this gateway waits")
		return p
	}
	before := h.show().volume("v1").Hosts
	other := standby()
	for i, a := range h.Agents() {
		h.ok(a.Kill())
		switch i {
		case 0:
			h.killGateway()
			h.until("its lease ends", func() bool { return h.show().volume("v1").Log.Writer == nil })
			fallthrough
		case 1:
			other.signal(t, syscall.SIGKILL)
			other.exit(t)
			other = standby()
		}
		h.ok(a.Start())
		if i == 0 {
			h.serve()
		}
		h.more()
		h.up()
	}
	h.stopGateway()
	h.more()
	h.compareDisk(h.areas...)
	// A host that has lost the volume comes back with another entry.
	after := h.show().volume("v1").Hosts
	if len(before) != 1 || len(after) != 1 || after[0].EntryID != before[0].EntryID {
		t.Errorf("the volume's hosts were %+v, and are %+v", before, after)
	}
	if taken := h.journal(string(openapi.JournalVolumeTakenOver)); len(taken) > 0 {
		t.Errorf("the volume was taken over: %+v", taken)
	}
}

// A gateway of a release before clones can't take part in a migration, and respects a pin.
func TestHostsBesideReleased(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, beforeClones)
	c := volumeCluster(t)
	must(t, "volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", t.TempDir(), "--api", c.api)
	serveOld := func(flags ...string) *served {
		socket := filepath.Join(t.TempDir(), "v1")
		p := startProgram(t, nil, old, append([]string{"volume", "serve", "v1", "--socket", socket, "--api", c.api}, flags...)...)
		p.await(t, "(?m)^error: .*\n|is ready")
		return &served{t, p, gatewaysocket.Export{Volume: "v1", Socket: socket}.URI()}
	}
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	source := serveOld()
	source.must("write -P 1 0 1M")
	if _, errs, status := graven(t, nil, "volume", "join", "v1", "--hostname", "h2", "--api", c.api); status != exitFailed || !strings.Contains(errs, "older than 0.4.0") {
		t.Errorf("join it: %d, %s", status, errs)
	}
	h2 := c.serveVolume(t, "v1", "--hostname", "h2", "--migration-listen", ":0")
	if out, err := h2.io("read 0 4k"); err == nil || !strings.Contains(out, "it is on host "+machine) {
		t.Errorf("a client beside it: %v, %s", err, out)
	}
	must(t, "volume", "takeover", "v1", "--hostname", "h2", "--api", c.api)
	h2.must("read -P 1 0 1M", "write -P 2 0 1M")
	source.gateway.exit(t)

	must(t, "volume", "join", "v1", "--api", c.api)
	if target := serveOld(); target.gateway.exit(t) == exitOK || !strings.Contains(target.gateway.stderr(), "it is on host h2") {
		t.Errorf("as the target: %s", target.gateway.stderr())
	}
	must(t, "volume", "release", "v1", "--api", c.api)
	h2.must("write -P 3 0 1M")
	h2.stop()
	if s := serveOld(); s.gateway.exit(t) == exitOK {
		t.Error("it has opened a volume that is pinned to another host")
	}
	serveOld("--takeover").must("read -P 3 0 1M")
}
