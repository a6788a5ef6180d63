package volumes

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// TestVolumeOfAnotherHost: each host's gateway has a certificate of its own. The group that they share is given to a volume at its
// creation, or later.
func TestVolumeOfAnotherHost(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "256M")
	tls := filepath.Join(c.Data, "tls")
	e2e.Must(t, "ca", "issue", "client", "old", "--dir", tls, "--out", tls)
	for _, host := range []string{"vm-h1", "vm-h2"} {
		e2e.Must(t, "ca", "issue", "client", host, "--dir", tls, "--out", tls, "--group", "gateways")
	}
	serve := func(volume, host string) *e2e.Process {
		t.Helper()
		socket := filepath.Join(t.TempDir(), volume)
		return e2e.Start(t, nil, append([]string{"volume", "serve", volume, "--socket", socket, "--takeover"}, c.As(host)...)...)
	}
	served := func(volume, host string) {
		t.Helper()
		g := serve(volume, host)
		g.Await(t, "is ready at")
		g.Send(t, syscall.SIGTERM)
		if status := g.Exit(t); status != e2e.ExitOK {
			t.Errorf("%s on %s: %d, %s", volume, host, status, g.Stderr())
		}
	}
	set := func(args ...string) (string, int) {
		t.Helper()
		_, errs, status := e2e.Run(t, nil, args...)
		return errs, status
	}
	create := func(volume, host string) {
		t.Helper()
		e2e.Must(t, append([]string{"volume", "create", volume, "--size", "64M", "--capacity", "64M"}, c.As(host)...)...)
	}

	create("v1", "vm-h1")
	served("v1", "vm-h1")
	served("v1", "vm-h2")

	create("v2", "old")
	if g := serve("v2", "vm-h2"); g.Exit(t) != e2e.ExitFailed || !strings.Contains(g.Stderr(), "graven volume set") {
		t.Errorf("another's volume: %s", g.Stderr())
	}
	if errs, status := set(append([]string{"volume", "set", "v2", "--group", "gateways"}, c.As("vm-h2")...)...); status != e2e.ExitFailed || !strings.Contains(errs, `belongs to "old"`) {
		t.Errorf("a stranger takes it: %d, %s", status, errs)
	}
	e2e.Must(t, append([]string{"volume", "set", "v2", "--group", "gateways"}, c.As("old")...)...)
	served("v2", "vm-h2")
	if out := e2e.Must(t, append([]string{"volume", "set", "v2", "--owner", "vm-h1", "--group", ""}, c.As("admin")...)...); !strings.Contains(out, "vm-h1") || strings.Contains(out, "gateways") {
		t.Errorf("given away: %s", out)
	}
	served("v2", "vm-h1")
	if g := serve("v2", "old"); g.Exit(t) != e2e.ExitFailed {
		t.Errorf("the former owner serves it: %s", g.Stdout())
	}
	changes := e2e.Decoded[openapi.JournalList](t, e2e.Must(t, append([]string{"events", "ls", "--kind", "log-owner-changed", "-o", "json"}, c.As("admin")...)...)).Items
	if !slices.ContainsFunc(changes, func(e openapi.JournalEntry) bool { return e.Volume == "v2" }) {
		t.Errorf("the journal has %+v", changes)
	}
	e2e.Must(t, append([]string{"log", "create", "l1", "--capacity", "1M"}, c.As("old")...)...)
	e2e.Must(t, append([]string{"log", "set", "l1", "--owner", "vm-h2"}, c.As("old")...)...)
	e2e.Must(t, append([]string{"log", "append", "l1", filepath.Join(tls, "ca.crt")}, c.As("vm-h2")...)...)
	for _, args := range [][]string{{"log", "set", "l1"}, {"volume", "set", "v1"}, {"log", "set", "l1", "--owner", ""}} {
		if errs, status := set(append(args, c.As("admin")...)...); status != e2e.ExitUsage || !strings.Contains(errs, "--owner") {
			t.Errorf("%q: %d, %s", args, status, errs)
		}
	}
}
