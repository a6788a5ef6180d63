package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"testing"
	"time"

	"github.com/gravenio/graven/identity"
)

// issueDevCertificates makes an authority, and the certificates that `graven dev --tls` looks for.
func issueDevCertificates(t *testing.T, dir string, daemons ...string) {
	t.Helper()
	must(t, "ca", "init", "--dir", dir)
	roles := map[string][]identity.Role{"admin": {identity.RoleAdmin}, "etcd": nil, "server": nil}
	for _, id := range daemons {
		roles[id] = []identity.Role{identity.RoleDaemon}
	}
	ca := openAuthority(t, dir)
	for name := range roles {
		r := identity.Request{Principal: identity.Principal{Name: name, Roles: roles[name]}, Hosts: []string{"localhost", "127.0.0.1", "::1"}}
		issue(t, ca, r, filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"))
	}
}

// openAuthority reads the certificate authority in a folder.
func openAuthority(t *testing.T, dir string) *identity.Authority {
	t.Helper()
	ca, err := identity.ParseAuthority(identity.PEM{Cert: []byte(textOf(t, filepath.Join(dir, "ca.crt"))), Key: []byte(textOf(t, filepath.Join(dir, "ca.key")))})
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// issue writes a new certificate and its key.
func issue(t *testing.T, ca *identity.Authority, r identity.Request, certFile, keyFile string) {
	t.Helper()
	files, err := ca.Issue(r)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, certFile, string(files.Cert))
	writeFile(t, keyFile, string(files.Key))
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
		writeFile(t, in(name+".crt"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	}
}

// Clocks may be a day apart: daemons register, and a log is made, written and
// read, with certificates that were made by another clock.
func TestE2EClocksADayApart(t *testing.T) {
	skipShort(t)
	for name, ahead := range map[string]time.Duration{"authority ahead": 24 * time.Hour, "authority behind": -24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			madeAt(t, filepath.Join(data, "tls"), ahead)
			c := startDev(t, data, "--tls", "--daemons", "1", "--pool-size", smallPool)
			input, want := filepath.Join(t.TempDir(), "input"), randomBytes(4, 10_000)
			writeFile(t, input, string(want))
			must(t, append(create("l1"), c.as("admin")...)...)
			must(t, append([]string{"log", "append", "l1", input}, c.as("admin")...)...)
			compare(t, []byte(must(t, append([]string{"log", "read", "l1"}, c.as("admin")...)...)), want)
		})
	}
}
