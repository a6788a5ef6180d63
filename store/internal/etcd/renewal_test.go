package etcd

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/faultproxy"
)

// A connection outlasts the certificates with which it was made, and the next one uses the renewed files on both sides.
func TestConnectionsFollowRenewedCertificates(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("waits until a certificate has expired")
	}
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir, quiet := t.TempDir(), slog.New(slog.DiscardHandler)
	files := identity.Files{CA: filepath.Join(dir, "ca"), Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key")}
	authority, root, err := identity.NewAuthority("etcd", time.Hour)
	must(err, identity.ReplaceFile(files.CA, root.Cert))
	issue := func(validity time.Duration) {
		p, err := authority.Issue(identity.Request{Principal: identity.Principal{Name: "member"}, Hosts: []string{"127.0.0.1"}, Validity: validity})
		must(err, identity.ReplaceFile(files.Key, p.Key), identity.ReplaceFile(files.Cert, p.Cert))
	}
	issue(time.Hour)
	member, err := StartEmbedded(ctx, t.TempDir(), EmbeddedOptions{TLS: files, Logger: quiet})
	must(err)
	defer member.Close()
	// etcd reads its files after it is ready, and ends if it finds a new key with the old certificate.
	first, err := identity.Load(files, quiet)
	must(err)
	served, err := Dial(ctx, []string{member.Endpoint()}, "k", DialOptions{TLS: first.Client, Logger: quiet})
	must(err)
	_ = served.Close()

	issue(8 * time.Second)
	own, err := identity.Load(files, quiet)
	must(err)
	proxy, expiry := faultproxy.Start(t, member.etcd.Clients[0].Addr().String()), own.OwnChain()[0].NotAfter
	c, err := Dial(ctx, []string{"https://" + proxy.Addr()}, "k", DialOptions{TLS: own.Client, Logger: quiet})
	must(err)
	defer c.Close()
	issue(time.Hour)
	must(wait.Sleep(ctx, time.Until(expiry)+time.Second))
	_, err = c.Client.Put(ctx, "k", "v")
	must(err)

	before := proxy.Opened()
	proxy.Cut()
	if got, err := c.Client.Get(ctx, "k"); err != nil || got.Count != 1 || proxy.Opened() == before {
		t.Errorf("after %d new connections: %v, %v", proxy.Opened()-before, got, err)
	}
}
