package hop

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/gravenio/graven/grant"
	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/internal/wait"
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

func FuzzHello(f *testing.F) {
	const good = `{"secret":"s","client":"a"}`
	f.Add(append([]byte{0, byte(len(good))}, good...))
	f.Fuzz(func(t *testing.T, b []byte) {
		if hello, err := readHello(bytes.NewReader(b), "s"); err == nil && (hello.Secret != "s" || hello.Client == "") {
			t.Errorf("%+v is admitted", hello)
		}
	})
}
