package clusters

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// The authority and all certificates are replaced under a served volume, as certificates.md says. Nothing is restarted.
func TestAuthorityIsReplacedUnderAGuest(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "256M")
	inUse, next := filepath.Join(c.Data, "tls"), t.TempDir()
	volume := func(args ...string) {
		t.Helper()
		e2e.Must(t, slices.Concat([]string{"volume"}, args, c.As("admin"))...)
	}
	serve := func(host string) *e2e.Gateway {
		return c.ServeVolume(t, "v1", append(c.As("admin"), "--hostname", host, "--migration-listen", ":0")...)
	}
	install := func(name string, from ...string) {
		t.Helper()
		var all []byte
		for _, dir := range from {
			b, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, b...)
		}
		if err := identity.ReplaceFile(filepath.Join(inUse, name), all); err != nil {
			t.Fatal(err)
		}
	}
	volume("create", "v1", "--size", "64M", "--capacity", "64M", "--store", "cluster://")
	source, target := serve("h1"), serve("h2")
	source.Must("write -P 1 0 8M")
	volume("snapshot", "create", "v1@before")
	volume("join", "v1", "--hostname", "h2")
	target.Must("read -P 1 0 1M")

	issueDevCertificates(t, next, "d1", "d2", "d3")
	install("ca.crt", inUse, next)
	for _, name := range []string{"server", "admin", "d1", "d2", "d3"} {
		install(name+".crt", next)
		install(name+".key", next)
	}
	install("ca.crt", next)

	source.Must("write -P 2 0 4M") // on the old connections to replicas, copies and relay
	volume("snapshot", "create", "v1@after")
	target.Must("read -P 2 0 4M")
	target.Must("write -P 3 0 1M") // on new ones
	target.Must("read -P 1 4M 4M")
	volume("create", "v2", "--size", "64M", "--capacity", "64M", "--store", "cluster://")
	volume("snapshot", "create", "v2@first")
}

// A gateway with an expired certificate keeps its volume, and takes snapshots again as soon as the certificate is renewed.
func TestGatewayOutlastsItsCertificate(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "256M", "--ttl", e2e.ShortLease.String())
	dir, admin := filepath.Join(c.Data, "tls"), c.As("admin")
	issue := func(flags ...string) {
		e2e.Must(t, append([]string{"ca", "issue", "admin", "vm-h1", "--dir", dir, "--out", dir}, flags...)...)
	}
	awaitStatus := func(texts ...string) {
		t.Helper()
		var out string
		await.Until(t, func() string { return fmt.Sprintf("the status lacks %q:\n%s", texts, out) }, func() bool {
			out, _, _ = e2e.Run(t, nil, append([]string{"status"}, admin...)...)
			return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) })
		})
	}
	e2e.Must(t, append([]string{"volume", "create", "v1", "--size", "64M", "--capacity", "64M"}, admin...)...)
	issue()
	guest := c.ServeVolume(t, "v1", c.As("vm-h1")...)
	issue("--renew", "--validity", "6s")
	awaitStatus(`"vm-h1" (admin) at 127.0.0.1 has expired`, "serves without a lease")
	snapshot := append([]string{"volume", "snapshot", "create", "v1@monday"}, admin...)
	if _, errs, status := e2e.Run(t, nil, snapshot...); status != e2e.ExitFailed || !strings.Contains(errs, "log-in-use") {
		t.Fatalf("a snapshot: %d, %s", status, errs)
	}
	guest.Must("write -P 1 0 4k")
	issue("--renew")
	awaitStatus("1 served")
	e2e.Must(t, snapshot...)
	guest.Must("read -P 1 0 4k")
}
