package server_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/server"
)

// With TLS, more event streams than a browser has connections go over one, lists are
// read beside them, and all of them end well when the server is told to stop.
func TestHTTP2(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := start(t, setup{server: server.Options{Identities: p.who, TLS: p.config(), KeepAlive: 10 * time.Millisecond}})
	viewer := p.load(p.issue(p.ca, "alice", 0, identity.RoleViewer))
	var connections atomic.Int32
	dialer := &net.Dialer{}
	tr := &http.Transport{
		TLSClientConfig: viewer.Client("127.0.0.1"), ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			connections.Add(1)
			return dialer.DialContext(ctx, network, address)
		},
	}
	defer tr.CloseIdleConnections()
	get := func(path string) *http.Response {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, strings.Replace(c.url, "http://", "https://", 1)+path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		rsp, err := tr.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = rsp.Body.Close() })
		if rsp.ProtoMajor != 2 || rsp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s %s", path, rsp.Proto, rsp.Status)
		}
		return rsp
	}
	var streams []*bufio.Reader
	for range 8 {
		streams = append(streams, bufio.NewReader(get("/v1/events").Body))
	}
	get("/v1/daemons")
	for _, s := range streams {
		for line := ""; line != ": still here\n"; {
			var err error
			if line, err = s.ReadString('\n'); err != nil {
				t.Fatal(err)
			}
		}
	}
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections", n)
	}
	c.plane.StopServer()
	for _, s := range streams {
		if _, err := io.Copy(io.Discard, s); err != nil {
			t.Errorf("end of a stream: %v", err)
		}
	}
}

// Who knows HTTP/1.1 only, or says nothing of protocols, is served as before.
func TestHTTP1WithTLS(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := start(t, setup{server: server.Options{Identities: p.who, TLS: p.config()}})
	for _, protocols := range [][]string{nil, {"http/1.1"}} {
		config := p.own.Client("127.0.0.1")
		config.NextProtos = protocols
		conn, err := tls.Dial("tcp", strings.TrimPrefix(c.url, "http://"), config)
		if err != nil {
			t.Fatalf("%v: %v", protocols, err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		rsp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("%v: %v", protocols, err)
		}
		defer rsp.Body.Close()
		if rsp.StatusCode != http.StatusOK {
			t.Errorf("%v: %s", protocols, rsp.Status)
		}
	}
}
