package servicecmd

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/authcmd"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/files/smallfile"
)

// devRenew is how long a certificate of a development cluster must still be valid at a start; else
// it is renewed.
const devRenew = 30 * 24 * time.Hour

// DevTLS is the certificate authority of a development cluster.
type DevTLS struct {
	dir string
	ca  *identity.Authority
}

// OpenDevTLS opens the authority, and creates it first if necessary.
func OpenDevTLS(dir string) (*DevTLS, error) {
	if _, err := os.Stat(filepath.Join(dir, authcmd.CACertName)); errors.Is(err, fs.ErrNotExist) {
		if err := authcmd.MakeAuthority(dir, "graven dev", identity.DefaultAuthorityValidity); err != nil {
			return nil, err
		}
	}
	ca, err := authcmd.OpenAuthority(dir)
	return &DevTLS{dir, ca}, err
}

// Party returns the files of the certificate with this name and these roles. It creates them if
// they don't exist, or will expire soon.
func (d *DevTLS) Party(name string, roles ...identity.Role) (identity.Files, error) {
	f := identity.Files{
		CA: filepath.Join(d.dir, authcmd.CACertName), Cert: filepath.Join(d.dir, name+".crt"), Key: filepath.Join(d.dir, name+".key"),
	}
	left, err := validFor(f.Cert)
	if errors.Is(err, fs.ErrNotExist) || err == nil && left < devRenew {
		r := identity.Request{Principal: identity.Principal{Name: name, Roles: roles}, Hosts: []string{"localhost", "127.0.0.1", "::1"}}
		return f, authcmd.IssueTo(d.ca, r, f.Cert, f.Key, err == nil)
	}
	return f, err
}

func validFor(path string) (time.Duration, error) {
	b, err := smallfile.Read(path, smallfile.MaxText)
	if err != nil {
		return 0, err
	}
	block, _ := pem.Decode(b)
	if block == nil {
		return 0, fmt.Errorf("%s has no certificate", path)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	return time.Until(cert.NotAfter), nil
}

// secure creates the certificates for --tls, and the config file for the other commands.
func (d *dev) secure() error {
	if !d.tls {
		return nil
	}
	ca, err := OpenDevTLS(filepath.Join(d.folder.path, "tls"))
	if err != nil {
		return err
	}
	d.ca = ca
	admin, err := ca.Party("admin", identity.RoleAdmin)
	if err != nil {
		return err
	}
	if d.etcdFiles, err = ca.Party("etcd"); err != nil {
		return err
	}
	own, err := ca.Party("server")
	if err != nil {
		return err
	}
	d.url = "https://" + d.ln.Addr().String()
	t, err := identity.Load(own, nil)
	if err != nil {
		return err
	}
	d.who = &identity.Authenticator{TLS: t}
	if d.who.Tokens, err = d.folder.loadTokens(); err != nil {
		return err
	}
	if d.serving, err = t.Server(tls.RequestClientCert); err != nil {
		return err
	}
	text := fmt.Sprintf("# Written by `graven dev --tls`: with it, the other commands are an admin of the cluster.\napi: %q\ntls-ca: %q\ntls-cert: %q\ntls-key: %q\n",
		d.url, admin.CA, admin.Cert, admin.Key)
	return identity.ReplaceFile(d.folder.settings(), []byte(text))
}

// tokens is the file of the tokens with which browsers sign in.
func (f *devFolder) tokens() string { return filepath.Join(f.path, "tls", "tokens") }

func (f *devFolder) loadTokens() (*identity.Tokens, error) {
	if _, err := os.Stat(f.tokens()); errors.Is(err, fs.ErrNotExist) {
		if err := identity.ReplaceFile(f.tokens(), nil); err != nil {
			return nil, err
		}
	}
	return identity.LoadTokens(f.tokens(), nil)
}

// settings is the config file for the other commands.
func (f *devFolder) settings() string { return filepath.Join(f.path, "cli.yaml") }

// agentTLS returns the agent's flags for its certificate, which names its daemon.
func (d *dev) agentTLS(id string) ([]string, error) {
	if d.ca == nil {
		return nil, nil
	}
	f, err := d.ca.Party(id, identity.RoleDaemon)
	return []string{"--tls-ca", f.CA, "--tls-cert", f.Cert, "--tls-key", f.Key}, err
}
