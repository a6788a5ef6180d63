package e2e

import (
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
)

// OpenAuthority reads the certificate authority in a folder.
func OpenAuthority(t *testing.T, dir string) *identity.Authority {
	t.Helper()
	ca, err := identity.ParseAuthority(identity.PEM{Cert: []byte(TextOf(t, filepath.Join(dir, "ca.crt"))), Key: []byte(TextOf(t, filepath.Join(dir, "ca.key")))})
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// Issue writes a new certificate and its key.
func Issue(t *testing.T, ca *identity.Authority, r identity.Request, certFile, keyFile string) {
	t.Helper()
	files, err := ca.Issue(r)
	if err != nil {
		t.Fatal(err)
	}
	WriteFile(t, certFile, string(files.Cert))
	WriteFile(t, keyFile, string(files.Key))
}
