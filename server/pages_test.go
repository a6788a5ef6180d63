package server_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/browser"
)

// links are the addresses that the page names, as the browser understands them.
const links = `[...document.querySelectorAll('[href],[src]')].map(n => n.href || n.src).filter(u => !u.includes('#'))`

// Below a proxy's path, the page and all that it names and asks for is found there.
func TestPageBelowAPath(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.three()
	to, err := url.Parse(c.url)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/ops/graven/", http.StripPrefix("/ops/graven", httputil.NewSingleHostReverseProxy(to)))
	proxy := httptest.NewServer(mux)
	defer proxy.Close()
	defer proxy.CloseClientConnections() // the event stream
	own := proxy.URL + "/ops/graven/"
	browser.Look(ctx, t, "below-a-path", chromedp.Navigate(own+"#/daemons"), browser.Shows("#link", "live"), browser.Shows(`[data-daemon=d3]`, "up"))
	named, err := chromedp.Run(ctx, chromedp.Evaluate[[]string](links))
	if err != nil || len(named) < 5 {
		t.Fatalf("links %v, %v", named, err)
	}
	for _, u := range named {
		if !strings.HasPrefix(u, own) {
			t.Errorf("the page names %s", u)
		}
		if status, _, _ := plain(t, http.MethodGet, u, ""); status != http.StatusOK {
			t.Errorf("GET %s: %d", u, status)
		}
	}
	browser.Look(ctx, t, "manual-below-a-path", browser.Press(`nav a[href="#/manual"]`), browser.Has("#manual h4"))
}

// windows are pages of one browser, all of them visible: a hidden one reads nothing.
func windows(ctx context.Context, t *testing.T, n int) []context.Context {
	t.Helper()
	all := []context.Context{ctx}
	for len(all) < n {
		w, cancel := chromedp.NewContext(ctx, chromedp.WithNewWindow(true))
		t.Cleanup(cancel)
		if err := chromedp.Do(w); err != nil { // or it would close with look's context
			t.Fatal(err)
		}
		all = append(all, w)
	}
	return all
}

// A browser makes six connections to a server without HTTP/2: more pages than that all
// follow what happens.
func TestPagesShareAStream(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	all := windows(ctx, t, 8)
	for _, w := range all {
		browser.Look(w, t, "one-of-many", c.page("daemons"), browser.Shows("#link", "live"))
	}
	c.register(daemonSpec{id: "d1", n: 1})
	for _, w := range all {
		browser.Look(w, t, "one-of-many", browser.Shows(`[data-daemon=d1]`, "up"))
	}
	if text := string(c.do(http.MethodGet, "/metrics", "").body); !strings.Contains(text, "graven_event_streams 1\n") {
		t.Error("the pages do not share one event stream")
	}
}

// Some browsers on phones share nothing between pages: the page follows by itself.
func TestPageWithoutSharedWorkers(t *testing.T) {
	ctx := browser.Start(t, chromedp.Flag("disable-shared-workers", true))
	c := start(t, setup{})
	browser.Look(ctx, t, "alone", c.page("daemons"), browser.Holds("!self.SharedWorker"), browser.Shows("#link", "live"))
	c.register(daemonSpec{id: "d1", n: 1})
	browser.Look(ctx, t, "alone", browser.Shows(`[data-daemon=d1]`, "up"))
}

// The page asks a browser without a certificate for a token, says what is wrong with one, and
// keeps it over a reload and for other pages.
func TestPageTakesAToken(t *testing.T) {
	p := newPassport(t)
	ctx := browser.Start(t, chromedp.IgnoreCertErrors)
	c := start(t, setup{server: server.Options{Identities: p.who, TLS: p.config(), KeepAlive: 10 * time.Millisecond}})
	own := strings.Replace(c.url, "http://", "https://", 1) + "/"
	token := strings.TrimPrefix(p.give("eve", time.Time{}, identity.RoleViewer), "Bearer ")
	old := strings.TrimPrefix(p.give("old", time.Now().Add(-time.Second), identity.RoleViewer), "Bearer ")

	all := windows(ctx, t, 2)
	browser.Look(ctx, t, "not-signed-in", chromedp.Navigate(own+"#/daemons"),
		browser.Shows("#link", "not signed in"), browser.Shows("#who", "authentication required"), browser.Holds(`document.getElementById('lost').hidden`))
	sign := func(typed string) []chromedp.Action[chromedp.Void] {
		return []chromedp.Action[chromedp.Void]{chromedp.SendKeys("#token", typed), chromedp.Click("#sign-in button")}
	}
	browser.Look(ctx, t, "expired-token", append(sign(old), browser.Shows("#who", "expired on"))...)
	browser.Look(ctx, t, "signed-in", append(sign(" Bearer "+token+" "),
		browser.Shows("#link", "live"), browser.Shows("#daemon-body", "No daemon"), browser.Holds(`document.getElementById('sign-in').hidden`))...)
	browser.Look(all[1], t, "another-page", chromedp.Navigate(own+"#/daemons"), browser.Shows("#link", "live"))
	browser.Look(ctx, t, "reloaded", chromedp.Reload(), browser.Shows("#link", "live"), browser.Shows("#daemon-body", "No daemon"))

	p.write(p.tokens, nil)
	browser.Look(ctx, t, "token-taken-back", browser.Shows("#link", "not signed in"), browser.Shows("#who", "is invalid"))
}
