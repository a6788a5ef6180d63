package server_test

import (
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/controlplane"
)

// keeping is the cluster for a client that keeps its connection, and reads its files only for a new connection.
func (c *cluster) keeping(files *identity.TLS, http2 bool) *cluster {
	tr := &http.Transport{TLSClientConfig: files.Client("127.0.0.1"), ForceAttemptHTTP2: http2}
	if !http2 {
		tr.TLSNextProto = map[string]func(string, *tls.Conn) http.RoundTripper{}
	}
	c.t.Cleanup(tr.CloseIdleConnections)
	return c.over(tr)
}

func (p *passport) renew(f identity.Files, with identity.PEM) {
	p.t.Helper()
	p.write(f.Cert, with.Cert)
	p.write(f.Key, with.Key)
}

// certificateIncident returns the text of the incident about certificates, or "".
func (c *cluster) certificateIncident() string {
	c.t.Helper()
	all := get[openapi.Status](c, "/v1/status").Incidents
	if i := slices.IndexFunc(all, func(in openapi.Incident) bool { return in.Kind == openapi.AlarmCertificate }); i >= 0 {
		return all[i].Text
	}
	return ""
}

func TestRefusedCertificateEndsItsConnection(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	old, oldRoot, err := identity.NewAuthority("old", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, http2 := range []bool{false, true} {
		p.write(p.caFile, slices.Concat(p.root.Cert, oldRoot.Cert))
		files := p.files(p.issue(old, "alice", 0, identity.RoleViewer))
		alice := c.keeping(p.open(files), http2)
		get[openapi.Status](alice, "/v1/status")
		p.renew(files, p.issue(p.ca, "alice", 0, identity.RoleViewer))
		p.write(p.caFile, p.root.Cert)
		await.Until(t, "the client has sent its new certificate", func() bool {
			a, err := alice.try(http.MethodGet, "/v1/status", "")
			return err == nil && a.status == http.StatusOK
		})
	}
}

func TestClientCertificateThatExpiresIsNamed(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	files := p.files(p.issue(p.ca, "vm-h1", 4*time.Second, identity.RoleClient))
	gateway, admin := c.keeping(p.open(files), false), c.as(p, "root", identity.RoleAdmin)
	await := func(what string, ok func(incident string) bool) {
		t.Helper()
		await.Until(t, what, func() bool { gateway.do(http.MethodGet, "/v1/logs", ""); return ok(admin.certificateIncident()) })
	}
	await("the incident names it", func(text string) bool {
		return strings.Contains(text, "vm-h1") && strings.Contains(text, "has expired")
	})
	p.renew(files, p.issue(p.ca, "vm-h1", 0, identity.RoleClient))
	await("the incident ends", func(text string) bool { return text == "" })
}

// The alarms cover what only another server sees: here a member of etcd, and the certificate with which that server connects.
func TestServersShareExpiringCertificates(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	old := aged(t, 300*24*time.Hour, 24*time.Hour)
	files := p.files(old)
	p.write(files.CA, old.Cert)
	expiring := p.open(files)
	member := httptest.NewUnstartedServer(nil)
	member.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	member.TLS, _ = expiring.Server(tls.NoClientCert) // it has a certificate
	member.StartTLS()
	defer member.Close()

	c.beside(controlplane.Options{Store: store.Options{ServerName: "api2"}, Server: server.Options{EtcdTLS: expiring, EtcdEndpoints: []string{member.URL}}})
	admin := c.as(p, "root", identity.RoleAdmin)
	await.Until(t, "the incident names both", func() bool {
		text := admin.certificateIncident()
		return strings.Contains(text, "API server api2 for etcd") && strings.Contains(text, "etcd member "+member.Listener.Addr().String())
	})
}
