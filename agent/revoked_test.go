package agent

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/test/await"
)

func TestRevokedCertificateLosesItsGrantAndTheMetrics(t *testing.T) {
	t.Parallel()
	c, ca, file := newCluster(t), newAuthority(t), filepath.Join(t.TempDir(), "ca.crt")
	o, alice := c.options("d1"), ca.load(identity.RoleClient, "alice")
	ca.secure(&o)
	err := os.WriteFile(file, ca.ca, 0o600)
	if err == nil {
		o.Revocations, err = identity.Load(identity.Files{CA: file}, testLogger(t))
	}
	if err != nil {
		t.Fatal(err)
	}
	a, key := start(t, o), newKey(t)
	c.untilState(a.ID(), openapi.DaemonUp)
	opened := c.openWith(c.createLog("l", 1), key.Digest())
	f, h := newForger(t, a, opened, key.Digest()), hello(t, opened, 0)
	c.cutOff(a)
	h.Daemon, h.Grant = a.ID(), f.sign(f.good, func(c *grant.Claims) { c.Holder = identity.HolderOf(alice.OwnChain()[0]) })
	conn, _, err := tcp.Dial(t.Context(), a.Addr().String(), h, noEvents(), ca.client(key))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ended := make(chan error, 1)
	conn.OnEnd(func(err error) { ended <- err })

	if err := identity.ReplaceFile(file+".revoked", []byte("at=2027-01-02T15:04:05Z sha256="+alice.Key())); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the session ends", func() bool { return len(ended) > 0 })
	_, _, err = tcp.Dial(t.Context(), a.Addr().String(), h, noEvents(), ca.client(key))
	if why := <-ended; !errors.Is(why, rdmaio.ErrGrant) || !errors.Is(err, rdmaio.ErrGrant) {
		t.Errorf("the session has ended with %v, and the next one gets %v", why, err)
	}
	r, w := httptest.NewRequest(http.MethodGet, "/metrics", nil), httptest.NewRecorder()
	r.TLS = &tls.ConnectionState{PeerCertificates: alice.OwnChain()}
	if a.observability().ServeHTTP(w, r); w.Code != http.StatusForbidden {
		t.Errorf("the metrics have the status %d", w.Code)
	}
}
