package server_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
)

const (
	listedSite = "https://ui.example.com"
	otherSite  = "https://other.example.com"
)

func TestCheckOrigin(t *testing.T) {
	t.Parallel()
	for text, ok := range map[string]bool{
		"*": true, listedSite: true, "http://localhost:3000": true, "https://[::1]:8443": true,
		"": false, "null": false, "ui.example.com": false, listedSite + "/": false, listedSite + "/app": false, "https://UI.example.com": false,
		"https://*.example.com": false, "ftp://ui.example.com": false, "https://user@ui.example.com": false, listedSite + ":443": false,
		"http://ui.example.com:80": false, listedSite + ":": false, listedSite + "?x": false, "https://": false,
	} {
		if err := server.CheckOrigin(text); (err == nil) != ok {
			t.Errorf("%q: %v", text, err)
		}
	}
	if _, err := server.New(nil, server.Options{Origins: []string{"ui.example.com"}}); err == nil {
		t.Error("a server took an origin without a scheme")
	}
}

func TestForeignOrigins(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		options server.Options
		origin  string
		read    bool // the page may read answers
		status  int  // of a request that could change something; 400, for its body, if it is let in
	}{
		{"off by default", server.Options{}, listedSite, false, http.StatusForbidden},
		{"listed", server.Options{Origins: []string{listedSite}}, listedSite, true, http.StatusBadRequest},
		{"not listed", server.Options{Origins: []string{listedSite}}, otherSite, false, http.StatusForbidden},
		{"any", server.Options{Origins: []string{"*"}}, otherSite, true, http.StatusBadRequest},
		{"development server", server.Options{LoopbackOnly: true, Origins: []string{listedSite}}, listedSite, true, http.StatusBadRequest},
		{"development server, not listed", server.Options{LoopbackOnly: true, Origins: []string{listedSite}}, otherSite, false, http.StatusForbidden},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			c := bare(t, tc.options)
			preflight := c.do(http.MethodOptions, "/v1/logs", "", "Origin", tc.origin, "Access-Control-Request-Method", "POST").header
			if got := preflight.Get("Access-Control-Allow-Origin") == tc.origin && preflight.Get("Access-Control-Allow-Headers") != ""; got != tc.read {
				t.Errorf("preflight: %v", preflight)
			}
			a := c.do(http.MethodPost, "/v1/logs", "{}", "Origin", tc.origin, "Sec-Fetch-Site", "cross-site")
			if a.status != tc.status || (a.header.Get("Access-Control-Allow-Origin") == tc.origin) != tc.read {
				t.Errorf("%d %s %v", a.status, a.body, a.header)
			}
		})
	}
}

// A browser may add the user's certificate to a page's request. It must not count for a foreign page.
func TestForeignPageNeedsToken(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := bare(t, server.Options{Identities: p.who, Origins: []string{"*"}})
	page := []string{"Origin", otherSite, "Sec-Fetch-Site", "cross-site"}
	if a := c.do(http.MethodPost, "/v1/operators/pause", "", page...); a.status != http.StatusForbidden || a.problem(t).Type != openapi.ProblemForbiddenOrigin {
		t.Errorf("without a token: %d %s", a.status, a.body)
	}
	if a := c.do(http.MethodPost, "/v1/operators/pause", "", append(page, "Authorization", "Bearer x")...); a.status != http.StatusUnauthorized {
		t.Errorf("with a wrong token: %d %s", a.status, a.body)
	}
}

// Chromium adds it to reads, too, although the page asks for no credentials.
func TestForeignPageReadsWithoutCertificate(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := start(t, setup{server: server.Options{Identities: p.who, TLS: p.config(), Origins: []string{"*"}}})
	c.url = strings.Replace(c.url, "http:", "https:", 1)
	own := c.url
	c = c.as(p, "root", identity.RoleAdmin)
	if a := c.do(http.MethodGet, "/v1/logs", "", "Origin", otherSite, "Sec-Fetch-Site", "cross-site"); a.status != http.StatusUnauthorized {
		t.Errorf("a foreign page: %d %s", a.status, a.body)
	}
	token := p.give("grafana", time.Time{}, identity.RoleViewer)
	for _, header := range [][]string{nil, {"Origin", own}, {"Origin", otherSite, "Authorization", token}} {
		if a := c.do(http.MethodGet, "/v1/logs", "", header...); a.status != http.StatusOK {
			t.Errorf("%s: %d %s", header, a.status, a.body)
		}
	}
}

// net/http ends a request's context when the client closes its half of the connection, as nc does. That client still
// reads the answer.
func TestClientThatHasStoppedSendingGetsNoFalseSuccess(t *testing.T) {
	t.Parallel()
	c := bare(t, server.Options{LoopbackOnly: true})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for host, want := range map[string]int{"site.example": http.StatusForbidden, "localhost": 499} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ended, http.MethodGet, "/v1/volumes", nil)
		r.Host = host
		c.server.Handler().ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: status %d, want %d", host, w.Code, want)
		}
	}
}
