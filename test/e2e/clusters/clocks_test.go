package clusters

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/test/e2e"
)

// issueDevCertificates makes an authority, and the certificates that `graven dev --tls` looks for.
func issueDevCertificates(t *testing.T, dir string, daemons ...string) {
	t.Helper()
	e2e.Must(t, "ca", "init", "--dir", dir)
	roles := map[string][]identity.Role{"admin": {identity.RoleAdmin}, "etcd": nil, "server": nil}
	for _, id := range daemons {
		roles[id] = []identity.Role{identity.RoleDaemon}
	}
	ca := e2e.OpenAuthority(t, dir)
	for name := range roles {
		r := identity.Request{Principal: identity.Principal{Name: name, Roles: roles[name]}, Hosts: []string{"localhost", "127.0.0.1", "::1"}}
		e2e.Issue(t, ca, r, filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"))
	}
}

// madeAt makes an authority and the certificates of a development cluster as a
// machine would whose clock is that far ahead of ours. To those who verify them,
// their own clock is behind by as much.
func madeAt(t *testing.T, dir string, ahead time.Duration) {
	t.Helper()
	issueDevCertificates(t, dir, "d1")
	in := func(file string) string { return filepath.Join(dir, file) }
	root, err := tls.LoadX509KeyPair(in("ca.crt"), in("ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"admin", "etcd", "server", "d1", "ca"} {
		pair, err := tls.LoadX509KeyPair(in(name+".crt"), in(name+".key"))
		if err != nil {
			t.Fatal(err)
		}
		c := pair.Leaf
		c.NotBefore, c.NotAfter = c.NotBefore.Add(ahead), c.NotAfter.Add(ahead)
		der, err := x509.CreateCertificate(rand.Reader, c, root.Leaf, c.PublicKey, root.PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		e2e.WriteFile(t, in(name+".crt"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	}
}

// Clocks may be a day apart: daemons register, and a log is made, written and
// read, with certificates that were made by another clock.
func TestE2EClocksADayApart(t *testing.T) {
	e2e.Long(t)
	for name, ahead := range map[string]time.Duration{"authority ahead": 24 * time.Hour, "authority behind": -24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			madeAt(t, filepath.Join(data, "tls"), ahead)
			c := e2e.StartDev(t, data, "--tls", "--daemons", "1", "--pool-size", e2e.SmallPool)
			input, want := filepath.Join(t.TempDir(), "input"), e2e.RandomBytes(4, 10_000)
			e2e.WriteFile(t, input, string(want))
			e2e.Must(t, append(create("l1"), c.As("admin")...)...)
			e2e.Must(t, append([]string{"log", "append", "l1", input}, c.As("admin")...)...)
			e2e.Compare(t, []byte(e2e.Must(t, append([]string{"log", "read", "l1"}, c.As("admin")...)...)), want)
		})
	}
}
