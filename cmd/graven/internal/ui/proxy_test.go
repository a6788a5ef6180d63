package ui

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/test/e2e"
)

// tunnels is a proxy that passes connections on.
func tunnels(t *testing.T) *url.URL {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		there, err := net.Dial("tcp", r.Host)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer there.Close()
		here, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer here.Close()
		fmt.Fprint(here, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(there, here); _ = there.Close() }()
		_, _ = io.Copy(here, there)
	}))
	t.Cleanup(s.Close)
	u, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// TestCertificatesBehindAProxy: there, too, a command shows its certificate and trusts the cluster's authority.
func TestCertificatesBehindAProxy(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--daemons", "1", "--pool-size", e2e.SmallPool)
	a := &App{Credentials: Credentials{Files: c.Files("admin")}}
	o, err := a.APIOptions([]string{c.API}, nil)
	if err != nil {
		t.Fatal(err)
	}
	proxied := &http.Transport{Proxy: http.ProxyURL(tunnels(t)), TLSClientConfig: o.CurrentTLS(), DialTLSContext: o.DialTLS}
	defer proxied.CloseIdleConnections()
	client, err := apiclient.New([]string{c.API}, apiclient.Options{Transport: proxied})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := apicall.Checked(client.API().GetStatusWithResponse(t.Context())); err != nil {
		t.Error(err)
	}
}
