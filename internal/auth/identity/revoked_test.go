package identity

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/auth/revocation"
)

func (p *party) revoke(other *TLS) {
	p.write(revocation.FileOf(p.files.CA), revocation.List{}.With(revocation.Entry{SHA256: other.Key()}).Text())
}

func TestRevokedPeerIsRefused(t *testing.T) {
	t.Parallel()
	a, ca := newAuthority(t)
	p := newParty(t, ca.Cert, issue(t, a, RoleDaemon, "d1", 0))
	own, peer := p.load(slog.New(slog.DiscardHandler)), newParty(t, ca.Cert, issue(t, a, RoleDaemon, "d2", 0)).load(nil)
	want := func(want error) {
		t.Helper()
		if _, err := own.Verify(peer.OwnChain()); !errors.Is(err, want) {
			t.Errorf("Verify: %v, want %v", err, want)
		}
		for _, client := range []*tls.Config{own.Client("localhost"), own.ClientOf(RoleDaemon, "d2")} {
			if _, _, err := shake(t, peer.server(tls.NoClientCert), client); !errors.Is(err, want) {
				t.Errorf("as a server: %v, want %v", err, want)
			}
		}
		if _, _, err := shake(t, own.server(tls.RequireAndVerifyClientCert), peer.Client("localhost")); (err == nil) != (want == nil) {
			t.Errorf("as a client: %v, want %v", err, want)
		}
	}
	before := own.CurrentClient()
	if want(nil); own.CurrentClient() != before {
		t.Error("clients give up their connections without a reason")
	}
	p.revoke(peer)
	if want(ErrRevoked); own.CurrentClient() == before {
		t.Error("clients keep their connections")
	}
	own = p.load(slog.New(slog.DiscardHandler))
	p.write(revocation.FileOf(p.files.CA), []byte("damaged"))
	want(ErrRevoked)
	if _, err := Load(p.files, nil); err == nil || len((&Authenticator{TLS: own}).FileProblems()) != 1 {
		t.Error("a damaged list goes unnoticed")
	}
}

func TestOnRevoked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, ca := newAuthority(t)
		p := newParty(t, ca.Cert, issue(t, a, RoleDaemon, "d1", 0))
		own, peer := p.load(slog.New(slog.DiscardHandler)), newParty(t, ca.Cert, issue(t, a, RoleClient, "c", 0)).load(nil)
		ended := make(chan string, 100)
		watch := func(of *TLS, name string) func() {
			return own.OnRevoked(HolderOf(of.OwnChain()[0]), func(error) { ended <- name })
		}
		defer watch(own, "valid")()
		defer watch(peer, "revoked")()
		watch(peer, "stopped")()
		time.Sleep(time.Minute)
		p.revoke(peer)
		time.Sleep(time.Minute)
		if n := len(ended); n != 1 || <-ended != "revoked" {
			t.Errorf("%d connections have ended, want only the revoked one", n)
		}
	})
}

func TestClusterTokensCountBesideOwnTokens(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	add := func(file string) string {
		token, e, err := NewToken(Principal{Name: file, Roles: []Role{RoleViewer}}, time.Time{})
		if err := errors.Join(err, AddToken(filepath.Join(dir, file), e)); err != nil {
			t.Fatal(err)
		}
		return token
	}
	first := add("own")
	own, err := LoadTokens(filepath.Join(dir, "own"), nil)
	cluster, missing := LoadClusterTokens(Files{CA: filepath.Join(dir, "ca.crt")}, nil)
	if err := errors.Join(err, missing); err != nil {
		t.Fatal(err)
	}
	for token, want := range map[string]string{first: "own", add(ClusterTokensName): ClusterTokensName, TokenPrefix + "x": ""} {
		if p, err := (&Authenticator{Tokens: own, ClusterTokens: cluster}).Identify(nil, "Bearer "+token); p.Name != want || (err == nil) != (want != "") {
			t.Errorf("%v, %v; want %q", p, err, want)
		}
	}
}
