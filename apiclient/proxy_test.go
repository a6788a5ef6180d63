package apiclient

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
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
		"shows a page":         {answers(http.StatusOK, "text/html; charset=utf-8"), api, "200 OK, and not from"},
		"sends to a page":      {answers(http.StatusFound, ""), api, "302"},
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

func TestDirectFirst(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	answer := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }
	api := httptest.NewServer(http.HandlerFunc(answer))
	defer api.Close()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		answer(w, r)
	}))
	defer proxy.Close()
	o := through(t, proxy.URL)
	o.DirectFirst, o.Timeout = true, time.Minute
	post := func(server string) error {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, server+"/v1/x", strings.NewReader("{}"))
		rsp, err := client(t, o, server).Do(r)
		if err != nil {
			return err
		}
		return rsp.Body.Close()
	}

	const hidden = "http://127.0.0.1:1" // only the proxy answers for it
	if err := post(api.URL); err != nil || asked.Load() != 0 {
		t.Errorf("a server within reach: %v, with %d requests to the proxy, want none", err, asked.Load())
	}
	if err := post(hidden); err != nil || asked.Load() != 1 {
		t.Errorf("a server behind the proxy: %v, with %d requests to the proxy, want one", err, asked.Load())
	}
	o.proxy = through(t, hidden).proxy
	if err := post(hidden); err == nil || !strings.Contains(err.Error(), "nor without the proxy") {
		t.Errorf("without any way: %v, want both reasons", err)
	}
}
