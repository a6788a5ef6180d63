package gatewayconn

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/await"
)

func TestBothSidesAreChecked(t *testing.T) {
	t.Parallel()
	_, files, err := identity.NewAuthority("gateway", time.Hour)
	cert, badKey := tls.X509KeyPair(files.Cert, files.Key)
	ln, noPort := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(err, badKey, noPort); err != nil {
		t.Fatal(err)
	}
	defer wait.Background(t.Context(), func(ctx context.Context) {
		wait.Accept(ctx, ln, func(raw net.Conn) {
			defer raw.Close()
			if conn, hello, err := Greet(raw, &cert, nil, "s"); err == nil {
				_, _ = conn.Write(bytes.Repeat([]byte(hello.Client), 300_000)) // many records, and several batches
			}
		})
	})()
	key := grant.ClientKey(cert.Leaf)
	for given, want := range map[[2]string]int{{key, "s"}: 300_000, {key, "guess"}: 0, {"other", "s"}: 0, {"", "s"}: 0} {
		var got []byte
		if conn, err := Dial(t.Context(), "tcp", ln.Addr().String(), given[0], nil, Hello{Secret: given[1], Client: "abc"}); err == nil {
			got, _ = io.ReadAll(conn)
			_ = conn.Close()
		}
		if n := bytes.Count(got, []byte("abc")); n != want {
			t.Errorf("%q: %d names have arrived, want %d", given, n, want)
		}
	}
}

func TestConnectionOfARevokedProxyEnds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f := identity.Files{CA: dir + "/cert", Cert: dir + "/cert", Key: dir + "/key"}
	_, files, err := identity.NewAuthority("both", time.Hour)
	err = errors.Join(err, identity.ReplaceFile(f.Cert, files.Cert), identity.ReplaceFile(f.Key, files.Key))
	own, unread := identity.Load(f, nil)
	cert, badKey := tls.X509KeyPair(files.Cert, files.Key)
	ln, noPort := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(err, unread, badKey, noPort); err != nil {
		t.Fatal(err)
	}
	defer wait.Background(t.Context(), func(ctx context.Context) {
		wait.Accept(ctx, ln, func(raw net.Conn) {
			conn, _, err := Greet(raw, &cert, own, "s")
			defer func() { _ = conn.Close() }()
			if err == nil {
				_, _ = io.Copy(conn, conn)
			}
		})
	})()
	conn, err := Dial(t.Context(), "tcp", ln.Addr().String(), own.Key(), own, Hello{Secret: "s", Client: "abc"})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	echo := func() error {
		_, unsent := conn.Write([]byte{1})
		_, err := conn.Read([]byte{0})
		return errors.Join(unsent, err)
	}
	if err := errors.Join(echo(), identity.ReplaceFile(f.CA+".revoked", []byte("at=2027-01-02T15:04:05Z sha256="+own.Key()))); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the connection ends", func() bool { return echo() != nil })
}

func FuzzHello(f *testing.F) {
	const good = `{"secret":"s","client":"a"}`
	f.Add(append([]byte{0, byte(len(good))}, good...))
	f.Fuzz(func(t *testing.T, b []byte) {
		if hello, err := readHello(bytes.NewReader(b), "s"); err == nil && (hello.Secret != "s" || hello.Client == "") {
			t.Errorf("%+v is admitted", hello)
		}
	})
}
