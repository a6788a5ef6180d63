package publications

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// revoking is a cluster in which the admin alice has a certificate.
type revoking struct {
	*e2e.Dev
	t *testing.T
}

func newRevoking(t *testing.T, flags ...string) revoking {
	e2e.Long(t)
	c := revoking{e2e.StartDev(t, t.TempDir(), append(flags, "--tls", "--pool-size", "512MiB")...), t}
	c.issue()
	c.admin("volume", "create", "v1", "--size", "16GiB", "--capacity", "64MiB", "--store", "cluster://")
	return c
}

func (c revoking) admin(args ...string) string {
	return e2e.Must(c.t, append(args, c.As("admin")...)...)
}

func (c revoking) issue(flags ...string) {
	dir := filepath.Dir(c.Own.CA)
	c.admin(append([]string{"ca", "issue", "admin", "alice", "--dir", dir, "--out", dir}, flags...)...)
}

func (c revoking) revoke(what string) { c.admin("ca", "revoke", what, "--dir", filepath.Dir(c.Own.CA)) }

func (c revoking) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// connect returns alice's connection to a proxy.
func (c revoking) connect(address string) *nbdproxy.Upstream {
	alice, err := identity.Load(c.Files("alice"), nil)
	c.ok(err)
	conn, err := net.Dial("tcp", address)
	c.ok(err)
	c.t.Cleanup(func() { _ = conn.Close() })
	proxy, err := nbdproxy.Greet(c.t.Context(), conn)
	c.ok(err)
	c.ok(proxy.Introduce(c.t.Context(), alice.Client("127.0.0.1"), "h1"))
	return proxy
}

func TestRevocationEndsOpenConnections(t *testing.T) {
	c := newRevoking(t)
	alice, err := identity.Load(c.Files("alice"), nil)
	c.ok(err)
	c.admin("log", "create", "l", "--capacity", "16MiB")
	c.admin("volume", "snapshot", "create", "v1@s")
	c.admin("volume", "publish", "v1")

	asAlice := *c.Dev
	asAlice.Own = c.Files("alice")
	log, err := asAlice.Show().Client().Open(t.Context(), "l")
	c.ok(err)
	defer log.Close()
	user := e2e.NewCopyUser(t, c.Dev, "alice")
	set, err := user.Grant("v1", openapi.ChangeCopiesRequest{})
	c.ok(err)
	store := user.Open(set.Copies[0], set.Grant)
	proxy := c.connect(c.Show().Volume("v1").Publication.Proxies[0].Address)
	download, err := (&http.Client{Transport: &http.Transport{DialTLSContext: alice.DialContext}}).Get(c.API + "/v1/volumes/v1/snapshots/s/content")
	c.ok(err)
	defer download.Body.Close()
	if download.StatusCode != http.StatusOK {
		t.Fatal(download.Status)
	}
	_, err = log.Append(t.Context(), []byte("x"))
	c.ok(err)
	_, err = store.Health(t.Context())
	c.ok(errors.Join(err, proxy.Reach(t.Context(), "v1")))

	c.revoke(c.Files("alice").Cert)
	await.Until(t, "the copy refuses the grant", func() bool {
		_, err := store.Health(t.Context())
		return errors.Is(err, copies.ErrRights)
	})
	await.Until(t, "the proxy ends the connection", func() bool { return proxy.Introduce(t.Context(), nil, "h1") != nil })
	await.Until(t, "the replicas end their sessions", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		_, err := log.Append(ctx, []byte("x"))
		return err != nil
	})
	await.Until(t, "the download is cut off", func() bool {
		_, err := io.CopyN(io.Discard, download.Body, 1<<20)
		return err != nil
	})
	if _, err := user.Grant("v1", openapi.ChangeCopiesRequest{}); !openapi.IsProblem(err, openapi.ProblemUnauthenticated) {
		t.Errorf("the API answers %v", err)
	}

	// The writer goes on with a new certificate, without another open.
	c.issue("--renew")
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	_, err = log.Append(ctx, []byte("x"))
	c.ok(err)
}

func TestGatewayRefusesARevokedProxy(t *testing.T) {
	c := newRevoking(t, "--ttl", e2e.LongLease.String())
	c.admin("volume", "publish", "v1")
	far := c.Show().Volume("v1").Publication.Proxies[1]
	proxy := c.connect(far.Address)
	c.ok(proxy.Reach(t.Context(), "v1"))
	for _, id := range []string{"d1", "d2", "d3"} { // or else the proxy finds a detour
		if id != c.Show().Volume("v1").Publication.DaemonID {
			c.revoke(c.Files(id).Cert)
		}
	}
	await.Until(t, "the gateway refuses the proxy", func() bool {
		c.ok(proxy.Introduce(t.Context(), nil, "h1")) // so that the proxy connects anew
		return proxy.Reach(t.Context(), "v1") != nil
	})
}

func TestGuestOutlastsTheRevocationOfAReplacedCertificate(t *testing.T) {
	c := newRevoking(t)
	guest := c.ServeVolume(t, "v1", append(c.As("alice"), "--log-level", "debug")...)
	guest.Must("write -P 1 0 8M")
	c.admin("volume", "snapshot", "create", "v1@before")
	old := filepath.Join(t.TempDir(), "old.crt")
	e2e.WriteFile(t, old, e2e.TextOf(t, c.Files("alice").Cert))
	c.issue("--renew")
	c.revoke(old)
	await.Until(t, "the gateway has lost a session", func() bool { return strings.Contains(guest.Process.Stderr(), "was revoked") })
	guest.Must("write -P 2 0 4M")
	c.admin("volume", "snapshot", "create", "v1@after")
	guest.Must("read -P 2 0 4M", "read -P 1 4M 4M")
}
