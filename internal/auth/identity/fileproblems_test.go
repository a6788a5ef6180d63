package identity

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func TestJWTKeysThatBecomeInvalid(t *testing.T) {
	t.Parallel()
	is, key, path := &issuer{t: t}, ed25519Key(t), filepath.Join(t.TempDir(), "keys.json")
	is.add("k", key)
	writeFile(t, path, is.json())
	o := JWTOptions{Keys: path, Issuer: "https://idp.example", Audience: "graven"}
	jwts, err := LoadJWTs(o, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	a := &Authenticator{JWTs: jwts}
	header := "Bearer " + signJWT(t, jwt.SigningMethodEdDSA, "k", key, goodClaims(time.Now(), func(jwt.MapClaims) {}))

	writeFile(t, path, `{"keys":[]}`) // the issuer has withdrawn its only key
	if _, err := a.Identify(nil, header); !errors.As(err, new(*UnconfirmedError)) || len(a.FileProblems()) != 1 {
		t.Errorf("without keys: %v, and the problems %v", err, a.FileProblems())
	}
	writeFile(t, path, is.json())
	if _, err := a.Identify(nil, header); err != nil || len(a.FileProblems()) != 0 {
		t.Errorf("with the key again: %v, and the problems %v", err, a.FileProblems())
	}
}

func TestCertificateFilesThatStayInvalid(t *testing.T) {
	t.Parallel()
	ca, root := newAuthority(t)
	p := newParty(t, root.Cert, issue(t, ca, RoleDaemon, "d1", time.Hour))
	now := time.Now()
	own, err := load(p.files, slog.New(slog.DiscardHandler), func() time.Time { return now })
	if err != nil {
		t.Fatal(err)
	}
	want := func(when string, n int) {
		t.Helper()
		if problems := (&Authenticator{TLS: own}).FileProblems(); len(problems) != n {
			t.Errorf("%s: %v, want %d", when, problems, n)
		}
	}
	renewed := issue(t, ca, RoleDaemon, "d1", time.Hour)
	p.write(p.files.Key, renewed.Key)
	want("in a renewal", 0)
	now = now.Add(renewalTime)
	want("with half a renewal", 1)
	p.write(p.files.Cert, renewed.Cert)
	want("renewed", 0)
}
