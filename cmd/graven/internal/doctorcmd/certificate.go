package doctorcmd

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
)

// certificate checks a certificate with its key and authority. If host is set, clients connect to
// it and need its name in the certificate. It returns the certificate, or nil.
func (d *doctor) certificate(check string, f identity.Files, host string) *x509.Certificate {
	if f.Empty() {
		d.ok(check, "none is set")
		return nil
	}
	t, err := identity.Load(f, slog.New(slog.DiscardHandler))
	if err != nil {
		d.fail(check, ui.TrimIdentityError(err), ui.FileHint(err, "correct the file, or issue a new certificate with `graven ca issue`"))
		return nil
	}
	if f.Cert == "" {
		d.ok(check, "only an authority is set")
		return nil
	}
	client := t.Client(host)
	own, err := client.GetClientCertificate(nil)
	if err != nil {
		d.fail(check, ui.TrimIdentityError(err), "")
		return nil
	}
	leaf := own.Leaf
	if f.CA != "" {
		between := x509.NewCertPool()
		for _, der := range own.Certificate[1:] {
			if c, err := x509.ParseCertificate(der); err == nil {
				between.AddCert(c)
			}
		}
		_, err := leaf.Verify(x509.VerifyOptions{Roots: client.RootCAs, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		if err != nil {
			d.fail(check, fmt.Errorf("%s is not of the authority in %s: %w", f.Cert, f.CA, err), "issue the certificate with that authority, or name the right one")
			return leaf
		}
	}
	if host != "" {
		if err := leaf.VerifyHostname(host); err != nil {
			d.fail(check, fmt.Errorf("%s: %w", f.Cert, err), "issue it with `graven ca issue`, with --host "+host+" and --renew")
			return leaf
		}
	}
	until := leaf.NotAfter.UTC().Format(time.RFC3339)
	if e := t.Expiry(); e.Soon {
		d.add(checkWarning, check, f.Cert+" is valid until "+until, "write a new one to the same files, with `graven ca issue` and --renew; no restart is needed")
		return leaf
	}
	d.ok(check, "%s is valid until %s%s", f.Cert, until, hostsText(leaf))
	return leaf
}

// hostsText lists the hosts that a certificate is for.
func hostsText(c *x509.Certificate) string {
	names := c.DNSNames
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return ""
	}
	return ", for " + strings.Join(names, ", ")
}
