package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/identity"
)

// The authority and all certificates are replaced under a served volume, as certificates.md says. Nothing is restarted.
func TestAuthorityIsReplacedUnderAGuest(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--tls", "--pool-size", "256M", "--ttl", "2s")
	inUse, next := filepath.Join(c.data, "tls"), t.TempDir()
	volume := func(args ...string) { t.Helper(); must(t, slices.Concat([]string{"volume"}, args, c.as("admin"))...) }
	serve := func(host string) *served {
		return c.serveVolume(t, "v1", append(c.as("admin"), "--hostname", host, "--migration-listen", ":0")...)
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
	source.must("write -P 1 0 8M")
	volume("snapshot", "create", "v1@before")
	volume("join", "v1", "--hostname", "h2")
	target.must("read -P 1 0 1M")

	ca, err := servicecmd.OpenDevTLS(next)
	if err != nil {
		t.Fatal(err)
	}
	install("ca.crt", inUse, next)
	daemon := []identity.Role{identity.RoleDaemon}
	for name, roles := range map[string][]identity.Role{"server": nil, "admin": {identity.RoleAdmin}, "d1": daemon, "d2": daemon, "d3": daemon} {
		if _, err := ca.Party(name, roles...); err != nil {
			t.Fatal(err)
		}
		install(name+".crt", next)
		install(name+".key", next)
	}
	install("ca.crt", next)

	source.must("write -P 2 0 4M") // on the old connections to replicas, copies and relay
	volume("snapshot", "create", "v1@after")
	target.must("read -P 2 0 4M")
	target.must("write -P 3 0 1M") // on new ones
	target.must("read -P 1 4M 4M")
	volume("create", "v2", "--size", "64M", "--capacity", "64M", "--store", "cluster://")
	volume("snapshot", "create", "v2@first")
}
