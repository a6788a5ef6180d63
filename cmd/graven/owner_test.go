package main

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// TestVolumeOfAnotherHost: each host's gateway has a certificate of its own. The group that they share is given to a volume at its
// creation, or later.
func TestVolumeOfAnotherHost(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--tls", "--pool-size", "256M", "--ttl", "2s")
	tls := filepath.Join(c.data, "tls")
	must(t, "ca", "issue", "client", "old", "--dir", tls, "--out", tls)
	for _, host := range []string{"vm-h1", "vm-h2"} {
		must(t, "ca", "issue", "client", host, "--dir", tls, "--out", tls, "--group", "gateways")
	}
	serve := func(volume, host string) *process {
		t.Helper()
		socket := filepath.Join(t.TempDir(), volume)
		return start(t, nil, append([]string{"volume", "serve", volume, "--socket", socket, "--takeover"}, c.as(host)...)...)
	}
	served := func(volume, host string) {
		t.Helper()
		g := serve(volume, host)
		g.await(t, "is ready at")
		g.signal(t, syscall.SIGTERM)
		if status := g.exit(t); status != exitOK {
			t.Errorf("%s on %s: %d, %s", volume, host, status, g.stderr())
		}
	}
	set := func(args ...string) (string, int) {
		t.Helper()
		_, errs, status := graven(t, nil, args...)
		return errs, status
	}
	create := func(volume, host string) {
		t.Helper()
		must(t, append([]string{"volume", "create", volume, "--size", "64M", "--capacity", "64M"}, c.as(host)...)...)
	}

	create("v1", "vm-h1")
	served("v1", "vm-h1")
	served("v1", "vm-h2")

	create("v2", "old")
	if g := serve("v2", "vm-h2"); g.exit(t) != exitFailed || !strings.Contains(g.stderr(), "graven volume set") {
		t.Errorf("another's volume: %s", g.stderr())
	}
	if errs, status := set(append([]string{"volume", "set", "v2", "--group", "gateways"}, c.as("vm-h2")...)...); status != exitFailed || !strings.Contains(errs, `belongs to "old"`) {
		t.Errorf("a stranger takes it: %d, %s", status, errs)
	}
	must(t, append([]string{"volume", "set", "v2", "--group", "gateways"}, c.as("old")...)...)
	served("v2", "vm-h2")
	if out := must(t, append([]string{"volume", "set", "v2", "--owner", "vm-h1", "--group", ""}, c.as("admin")...)...); !strings.Contains(out, "vm-h1") || strings.Contains(out, "gateways") {
		t.Errorf("given away: %s", out)
	}
	served("v2", "vm-h1")
	if g := serve("v2", "old"); g.exit(t) != exitFailed {
		t.Errorf("the former owner serves it: %s", g.stdout())
	}
	changes := decoded[openapi.JournalList](t, must(t, append([]string{"events", "ls", "--kind", "log-owner-changed", "-o", "json"}, c.as("admin")...)...)).Items
	if !slices.ContainsFunc(changes, func(e openapi.JournalEntry) bool { return e.Volume == "v2" }) {
		t.Errorf("the journal has %+v", changes)
	}
	must(t, append([]string{"log", "create", "l1", "--capacity", "1M"}, c.as("old")...)...)
	must(t, append([]string{"log", "set", "l1", "--owner", "vm-h2"}, c.as("old")...)...)
	must(t, append([]string{"log", "append", "l1", filepath.Join(tls, "ca.crt")}, c.as("vm-h2")...)...)
	for _, args := range [][]string{{"log", "set", "l1"}, {"volume", "set", "v1"}, {"log", "set", "l1", "--owner", ""}} {
		if errs, status := set(append(args, c.as("admin")...)...); status != exitUsage || !strings.Contains(errs, "--owner") {
			t.Errorf("%q: %d, %s", args, status, errs)
		}
	}
}
