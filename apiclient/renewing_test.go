package apiclient

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestNewCertificatesGetNewConnections(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("From", r.RemoteAddr) }))
	defer server.Close()
	config := server.Client().Transport.(*http.Transport).TLSClientConfig
	c, err := New([]string{server.URL}, Options{CurrentTLS: func() *tls.Config { return config }})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	connection := func() string {
		rsp, err := c.API().GetStatusWithResponse(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return rsp.HTTPResponse.Header.Get("From")
	}
	first, second := connection(), connection()
	config = config.Clone()
	if renewed := connection(); first != second || renewed == first {
		t.Errorf("the requests came from %s and %s, and after the renewal from %s", first, second, renewed)
	}
}
