package ui

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/apiclient"
)

// What is advised follows from why there was no answer.
func TestNoAnswerIsExplained(t *testing.T) {
	t.Parallel()
	nothing := http.NotFoundHandler()
	plain, secured := httptest.NewServer(nothing), httptest.NewTLSServer(nothing)
	defer plain.Close()
	defer secured.Close()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, tt := range []struct{ api, want string }{
		{secured.URL, "--tls-ca"},
		{strings.Replace(plain.URL, "http:", "https:", 1), "write http://"},
		{silent.Addr().String(), "firewall"},
		{"127.0.0.1:1", "graven dev"},
		{"http://no.invalid:1", "host's name"},
	} {
		a := &App{Endpoints: tt.api}
		list, err := ParseEndpoints(a.Endpoints)
		if err != nil {
			t.Fatal(err)
		}
		o, err := a.APIOptions(list, nil)
		if err != nil {
			t.Fatal(err)
		}
		if tt.want == "firewall" {
			o.Timeout = time.Millisecond
		}
		c, err := apiclient.New(list, o)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.API().GetStatusWithResponse(t.Context())
		c.Close()
		var out strings.Builder
		Report(&out, "graven status", "", err)
		if !strings.Contains(out.String(), "hint: ") || !strings.Contains(out.String(), tt.want) || tt.want != "graven dev" && strings.Contains(out.String(), "start a cluster") {
			t.Errorf("%s: %s", tt.api, out.String())
		}
	}
	if got := NoAnswerHint(fmt.Errorf("open: %w", errTimeout)); !strings.Contains(got, "--timeout") {
		t.Errorf("after --timeout: %s", got)
	}
}

func TestProxyHints(t *testing.T) {
	t.Parallel()
	failed := &apiclient.ProxyError{Server: "10.0.0.9", Proxy: "http://127.0.0.1:1", Variable: "http_proxy", Err: errors.New("refused")}
	if got := NoAnswerHint(fmt.Errorf("get: %w", failed)); !strings.Contains(got, "add 10.0.0.9 to the list in NO_PROXY") || !strings.Contains(got, "correct http_proxy") {
		t.Error(got)
	}
}

// The hint follows from the alert, also if another server has failed first, and not from a text.
func TestRefusedCertificateIsExplained(t *testing.T) {
	t.Parallel()
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	// With TLS 1.3 the alert follows the handshake, and a reset may overtake it.
	web.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}
	web.StartTLS()
	defer web.Close()
	c, err := apiclient.New([]string{web.URL}, apiclient.Options{Transport: web.Client().Transport})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, refused := c.API().GetStatusWithResponse(t.Context())
	down := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	if got := NoAnswerHint(errors.Join(down, refused)); !strings.Contains(got, "--tls-cert") {
		t.Errorf("%v: the hint is %q", refused, got)
	}
	if got := NoAnswerHint(errors.New("remote error: tls: HTTP response to HTTPS client")); !strings.Contains(got, "start a cluster") {
		t.Errorf("for an error without a type, the hint is %q", got)
	}
}
