package apiclient

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
)

// through makes a client use a proxy for loopback, too.
func through(t *testing.T, proxy string) Options {
	t.Helper()
	u, err := url.Parse(proxy)
	if err != nil {
		t.Fatal(err)
	}
	return Options{proxy: http.ProxyURL(u), Timeout: time.Second}
}

// forwards is a proxy that works.
func forwards(t *testing.T) string {
	t.Helper()
	tr := &http.Transport{}
	t.Cleanup(tr.CloseIdleConnections)
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		rsp, err := tr.RoundTrip(r)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer rsp.Body.Close()
		w.Header().Set("Content-Type", rsp.Header.Get("Content-Type"))
		w.WriteHeader(rsp.StatusCode)
		_, _ = io.Copy(w, rsp.Body)
	})
}

// TestProxyIsBlamed: what a proxy does wrong is not said of the API. The error names the proxy, but not its password.
func TestProxyIsBlamed(t *testing.T) {
	t.Parallel()
	s := &seen{}
	api := s.answers(t, "api", http.StatusConflict, openapi.ProblemConflict)
	secured := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(secured.Close)
	answers := func(status int, kind string) string {
		return serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", kind)
			w.WriteHeader(status)
		})
	}
	for name, tt := range map[string]struct{ proxy, api, want string }{
		"down":                 {down(t), api, "connection refused"},
		"down, with https":     {down(t), secured.URL, "connection refused"},
		"hangs":                {s.hangs(t, "proxy"), api, "no answer within 1s"},
		"refuses":              {answers(http.StatusForbidden, "text/plain"), api, "the answer is 403 Forbidden, and not from a Graven server"},
		"refuses a tunnel":     {answers(http.StatusForbidden, "text/html"), secured.URL, "Forbidden"},
		"wants a password":     {answers(http.StatusProxyAuthRequired, ""), api, "407"},
		"does not reach it":    {forwards(t), down(t), "502"},
		"is behind a password": {strings.Replace(down(t), "http://", "http://user:secret@", 1), api, "refused"},
	} {
		c := client(t, through(t, tt.proxy), tt.api)
		for _, c := range []*Client{c, c.Apart()} {
			_, text := ask(c, t.Context(), http.MethodGet, "")
			_, host, _ := strings.Cut(tt.proxy, "@")
			for _, want := range []string{"the API at " + tt.api + " can't be reached through the proxy http://", strings.TrimPrefix(host, "http://"), "_PROXY sets: ", tt.want} {
				if !strings.Contains(text, want) || strings.Contains(text, "secret") {
					t.Errorf("%s: %s; want %q", name, text, want)
				}
			}
		}
	}
	s.take()
	c := client(t, through(t, forwards(t)), api)
	if status, text := ask(c, t.Context(), http.MethodGet, ""); status != http.StatusConflict || len(s.take()) != 1 {
		t.Errorf("an answer of the API: %d, %s", status, text)
	}
}

// Without a proxy, the same failures are the API's.
func TestNoProxyIsBlamed(t *testing.T) {
	t.Parallel()
	_, err := client(t, Options{}, down(t)).API().GetStatusWithResponse(t.Context())
	if _, ok := errors.AsType[*ProxyError](err); ok || err == nil {
		t.Error(err)
	}
}

func TestProxyVariable(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ scheme, set, want string }{
		{"http", "http_proxy", "http_proxy"}, {"http", "HTTP_PROXY http_proxy", "HTTP_PROXY"}, {"https", "http_proxy https_proxy", "https_proxy"},
	} {
		got := proxyVariable(tt.scheme, func(name string) string {
			for _, set := range strings.Fields(tt.set) {
				if set == name {
					return "http://127.0.0.1:3128"
				}
			}
			return ""
		})
		if got != tt.want {
			t.Errorf("%s with %s: %s, want %s", tt.scheme, tt.set, got, tt.want)
		}
	}
}

func TestNoProxyPassesTheProxyBy(t *testing.T) {
	t.Parallel()
	s := &seen{}
	o := through(t, down(t))
	o.NoProxy, o.Timeout = true, time.Minute
	c := client(t, o, s.answers(t, "api", http.StatusConflict, openapi.ProblemConflict))
	if status, text := ask(c, t.Context(), http.MethodGet, ""); status != http.StatusConflict {
		t.Errorf("got %d and %s, want the API's answer", status, text)
	}
}
